import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseStrings } from "#process/flags.ts";
import { e2bFlagNames, e2bFlags } from "./flags.ts";

const parse = (...flags: string[]) => e2bFlags(parseStrings("gateway", e2bFlagNames, flags));

test("the E2B-compatible API is off by default, and uses isolated Pods and private ports when it is on", () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "krt-flags-"));
  const key = join(directory.path, "key");
  writeFileSync(key, Buffer.alloc(32));
  const e2bArgs = ["--e2b-port=8445", `--e2b-key-file=${key}`, "--e2b-tls-cert-file=a", "--e2b-tls-key-file=b"];
  expect(parse().e2b).toBeUndefined();
  expect(parse(...e2bArgs, "--e2b-templates=base=python").e2b?.settings).toEqual({
    isolation: "Pod",
    publicPorts: false,
    templates: new Map([["base", "python"]]),
  });
  expect(() => parse(...e2bArgs, "--e2b-templates=base")).toThrow("use TEMPLATE=RUNTIME");
});
