import { randomUUID } from "node:crypto";
import { createS3Store } from "#stores/s3/store.ts";
import type { StoreSubject } from "#stores/testing/contract.ts";
import { systemClock } from "#system/adapters.ts";
import { bucket, secretOf } from "./versitygw.ts";

/** Creates a fresh prefix in a server's bucket, for the store contract tests. */
export function bucketSubject(endpoint: string): StoreSubject {
  const prefix = `teams/${randomUUID()}`;
  const at = (name: string, key: string) => ({ driver: "S3" as const, location: { s3: { bucket: name, key } } });
  return {
    open: (owner) =>
      createS3Store({
        spec: { bucket, endpoint, prefix: `/${prefix}/` },
        owner,
        clock: systemClock,
        secret: secretOf(),
      }),
    foreign: {
      "another driver": { driver: "Filesystem", location: { filesystem: { path: "runs/u/artifacts/a" } } },
      "another bucket": at("other", `${prefix}/runs/u/artifacts/a`),
      "another prefix": at(bucket, `${prefix}2/runs/u/artifacts/a`),
      "a way out of the prefix": at(bucket, `${prefix}/../runs/u/artifacts/a`),
      "a log": at(bucket, `${prefix}/runs/u/logs/1.jsonl.gz`),
    },
  };
}
