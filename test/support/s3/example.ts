import { expect } from "vitest";
import { keys, type Versitygw } from "./versitygw.ts";

/** Fills the placeholders of examples/s3-artifacts with the endpoint and the access key of a test server. */
export function withBucket(manifest: string, { endpoint }: Versitygw): string {
  expect(manifest).toContain("endpoint: https://s3.example.com\n");
  return manifest
    .replace("https://s3.example.com", endpoint)
    .replace("your-access-key-id", keys.AWS_ACCESS_KEY_ID)
    .replace("your-secret-access-key", keys.AWS_SECRET_ACCESS_KEY);
}
