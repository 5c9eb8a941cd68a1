import { expect, test } from "vitest";
import type { BatchSpec } from "#api/kinds/batch.ts";
import { buildChunk } from "./chunk-run.ts";

const metadata = { name: "a", namespace: "n", uid: "u" };
const runtime = { metadata, spec: { template: { spec: { containers: [{ name: "runtime", image: "bash" }] } } } };

test.each<[string, Partial<BatchSpec>, boolean, string | undefined]>([
  ["script names /tmp", { source: { inline: "echo $1 > /tmp/item" } }, true, "Pod"],
  ["command names /tmp", { args: ["touch", "/tmp/item"] }, true, "Pod"],
  ["command names /tmp on a local cluster", { args: ["touch", "/tmp/item"] }, false, undefined],
  ["Batch is isolated", { args: ["make"], isolation: "Pod" }, false, "Pod"],
  ["items name /tmp", { args: ["echo"], items: { inline: "/tmp/item" } }, true, undefined],
])("the isolation of a chunk whose %s", (_, spec, protectsTmp, isolation) => {
  const settings = { attempt: 1, sliceMs: 500, failed: 0, protectsTmp };
  const build = buildChunk({ metadata, spec: { runtime: "bash", ...spec } }, runtime, settings);
  expect(build({ number: 0, indexes: [0, 1] }).spec.isolation).toBe(isolation);
});
