/** Runs the embedded cluster's small workflows on real Pods, with the same files and expectations. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { bashRuntime, installPlatform, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, type TestNamespace, testNamespace, until } from "#test/cluster/support.ts";
import { readCase, start, summaryOf } from "#test/support/workflow-case.ts";

const cases = [
  "graph-diamond",
  "if-failure-job",
  "if-skipped-need",
  "continue-step",
  "retry-step",
  "retry-job",
  "matrix-fail-fast",
  "matrix-dynamic",
  "cleanup-timeout-job",
  "action-steps",
  "reuse-nested",
].map((name) => {
  const file = join(import.meta.dirname, `../integration/workflows/${name}.yaml`);
  return [name, readCase(readFileSync(file, "utf8"))] as const;
});

const client = adminClient();
let namespace: TestNamespace;
/** The outcome of each case's start request. All cases start at once. */
const started = new Map<string, Promise<string | undefined>>();

beforeAll(async () => {
  await installPlatform();
  namespace = await testNamespace("language");
  await readyRuntime(client, bashRuntime(namespace.name, { capacity: { resources: { runs: 16 } } }));
  for (const [name, testCase] of cases) started.set(name, start(client, { namespace: namespace.name, name }, testCase));
  return () => namespace[Symbol.asyncDispose]();
});

test.each(cases)("%s ends on real Pods as it does on the embedded cluster", async (name, testCase) => {
  expect(await started.get(name)).toBeUndefined();
  const ref = { namespace: namespace.name, name };
  const ended = await until(client, workflowRuns, ref, ({ status }) => status?.completionTime !== undefined);
  expect(summaryOf(ended), JSON.stringify(ended.status?.jobs)).toMatchObject(testCase.expect);
});
