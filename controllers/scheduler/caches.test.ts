import { expect, test } from "vitest";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { trimRun } from "./caches.ts";
import { workloadOf } from "./workload.ts";

const modes: readonly NonNullable<RunSpec["mode"]>[] = [
  { task: { args: ["true"] } },
  { task: { workingDir: "app" } },
  { task: { chunk: { number: 0, attempt: 1, indexes: "0", timeSliceMs: 1, store: "claim a" } } },
  { session: { parallelism: 2 } },
  { function: { handler: "main.handle" } },
];

test.each(modes)("the cache keeps everything that scheduling reads of a Run with the mode %j", (mode) => {
  const run: Run = {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Run",
    metadata: {
      name: "a",
      namespace: "default",
      uid: "1",
      annotations: { note: "long", "kruntimes.io/submitter": "alice", "kruntimes.io/share-group": "g" },
    },
    spec: { runtime: "bash", mode, source: { inline: "true" }, env: [{ name: "A", value: "1" }] },
  };
  expect(workloadOf(trimRun(run), 0)).toEqual(workloadOf(run, 0));
});
