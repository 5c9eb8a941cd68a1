/** Jobs that call a Workflow, with all components in virtual time. */
import { expect, test } from "vitest";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { namespace } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { retryRules } from "./guarantees/retries.ts";

test("a calling job does not appear to start before its dependency has ended", async () => {
  using simulation = await createFaultFreeSimulation({}, 10);
  const { user } = simulation.cluster;
  const lasting = (ms: number) => ({ "runs-on": "bash", steps: [{ run: `sim lasts ${ms}` }] });
  await user.of(workflows).create({ metadata: { name: "inner", namespace }, spec: { jobs: { work: lasting(5000) } } });
  const jobs = { first: lasting(1500), call: { uses: "inner", needs: ["first"] } };
  await user.of(workflowRuns).create({ metadata: { name: "outer", namespace }, spec: { jobs } });
  await simulation.elapse(30_000);
  const { first, call } = simulation.cluster.object(workflowRuns, "outer")?.status?.jobs ?? {};
  expect(call?.phase).toBe("Succeeded");
  expect(Date.parse(call?.startTime ?? "")).toBeGreaterThanOrEqual(Date.parse(first?.completionTime ?? ""));
});

test("the guarantees let a called run keep its steps after cleanup if the Retry sets ignoreCleanup", async () => {
  using simulation = await createFaultFreeSimulation({}, 10);
  const { user } = simulation.cluster;
  simulation.cluster.addRules(retryRules(simulation.cluster));
  const work = { "runs-on": "bash", steps: [{ run: "sim lasts 10" }, { run: "sim exits 3" }] };
  const report = { "runs-on": "bash", needs: ["work"], if: "failure()", steps: [{ run: "sim lasts 10" }] };
  await user.of(workflows).create({ metadata: { name: "inner", namespace }, spec: { jobs: { work, report } } });
  const metadata = { name: "outer", namespace };
  await user.of(workflowRuns).create({ metadata, spec: { jobs: { call: { uses: "inner" } } } });
  await simulation.elapse(10_000);
  const retry = { fromFailedStep: true, ignoreCleanup: true };
  await user.of(workflowActions).create({ metadata, spec: { workflowRef: { name: "outer" }, action: "Retry", retry } });
  await simulation.elapse(10_000);
  expect(simulation.cluster.object(workflowActions, "outer")?.status?.message).toContain("continues from call/work/");
});
