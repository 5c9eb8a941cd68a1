import { expect, test } from "vitest";
import { causeOf, type FailureCause } from "./failures.ts";

test.each<[string, FailureCause | undefined]>([
  ["npm error command failed\nnpm error gyp ERR! find Python", "nativeBuild"],
  ["npm error command failed\nnpm error Error: getaddrinfo ENOTFOUND example.com", "script"],
  ["npm error code ECONNREFUSED", "network"],
  ["npm warn tarball ECONNRESET\nnpm error code E404", "unknownPackage"],
  [" ERR_PNPM_FETCH_401  GET https://example.com/a: Unauthorized - 401", "authentication"],
  ["error Your lockfile needs to be updated, but yarn was run with `--frozen-lockfile`.", "outdatedLock"],
  ["YN0009: a@npm:1.0.0 couldn't be built successfully", "script"],
  [" WARN  GET https://example.com/a error (ECONNRESET). Will retry\nsomething else", undefined],
])("%j has the cause %s", (output, cause) => {
  expect(causeOf(output.split("\n"))).toBe(cause);
});
