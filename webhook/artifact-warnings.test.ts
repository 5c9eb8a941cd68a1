import { assert, expect, test } from "vitest";
import { parse } from "yaml";
import type { Runtime } from "#api/kinds/runtime.ts";
import { finish } from "#util/work.ts";
import { compilingWorkflow } from "#workflows/compile/workflow.ts";
import { artifactWarnings } from "./artifact-warnings.ts";

async function runtime(_: string, name: string): Promise<Runtime | undefined> {
  if (name === "unreachable") throw new Error("timed out");
  if (name === "missing") return undefined;
  return { metadata: { name, uid: name }, spec: parse(name === "stored" ? "artifactStore: {driver: S3}" : "{}") };
}

const passing = (from: string, to: string) => `
  a: {runs-on: ${from}, steps: [{name: s, run: x}]}
  b: {runs-on: ${to}, needs: [a], steps: [{name: s, run: x, artifacts: [{from: jobs.a.artifacts.f, path: f}]}]}`;

test.each([
  ["a producer without a store", passing("bare", "stored"), ["a"]],
  ["a consumer without a store", passing("stored", "bare"), ["b"]],
  ["two jobs on one Runtime", passing("bare", "bare"), ["a"]],
  ["a Runtime with a store", passing("stored", "stored"), []],
  ["Runtimes that cannot be read", passing("missing", "unreachable"), []],
  ["a workflow without artifacts", "a: {runs-on: bare, steps: [{name: s, run: x}]}", []],
  [
    "upload-artifact",
    "a: {runs-on: bare, steps: [{name: s, uses: actions/upload-artifact@v4, with: {path: f}}]}",
    ["a"],
  ],
])("the warnings for %s", async (_, jobs, expected) => {
  const compiled = finish(compilingWorkflow({ jobs: parse(jobs) }, { path: "spec" }));
  assert(compiled.ok, JSON.stringify(compiled));
  expect(await artifactWarnings(compiled.plan, "n", { runtime })).toEqual(
    expected.map((job) =>
      expect.stringContaining(`job "${job}" uses artifacts, but Runtime "bare" has no artifact store`),
    ),
  );
});
