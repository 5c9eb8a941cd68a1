import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { validateCreate } from "#api/validation/index.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { type LargeWorkflow, largeWorkflows, observedStateOf, runtime } from "#test/support/large-workflows.ts";
import { timestamp } from "#util/time.ts";
import { compilingWorkflow } from "#workflows/compile/workflow.ts";
import { maxStoredBytes } from "#workflows/runs/status-budget.ts";
import { createWorkflowRunController } from "../index.ts";
import { advancing } from "../run/advance.ts";
import type { Found } from "../run/context.ts";

const namespace = "default";

/** Counts how often a Run is looked up. */
class CountedRuns extends Map<string, Found<Run>> {
  lookups = 0;
  override get(name: string): Found<Run> | undefined {
    this.lookups++;
    return super.get(name);
  }
}

/**
 * Measures how many Runs a pass looks up between two yields, which determines how long it blocks other work.
 */
function effort(run: WorkflowRun, children: readonly Run[], workspaces: Parameters<typeof observedStateOf>[2]) {
  const observed = observedStateOf(run, children, workspaces);
  const counted = new CountedRuns(observed.runs);
  counted.lookups = 0;
  const work = advancing({ ...observed, runs: counted }, reconcileTime(Date.parse("2100-01-01T00:00:00Z")));
  let breaks = 0;
  let maxLookups = 0;
  for (let before = 0; work.next().done !== true; before = counted.lookups) {
    breaks++;
    maxLookups = Math.max(maxLookups, counted.lookups - before);
  }

  return { breaks, maxLookups };
}

test.each(Object.entries(largeWorkflows))(
  "%s fit in the status, and a pass over them can be interrupted after each job",
  async (_, { jobs, parts, stepsOfPart }) => {
    const plane = new ControlPlane();
    await plane.create(runtimes, runtime);
    await plane.start((deps, informers) => [createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 60 })]);
    const created = await plane.create(workflowRuns, { metadata: { name: "large", namespace }, spec: { jobs } });
    // The first pass lists all jobs and all steps.
    expect(effort(created, [], []).breaks).toBeGreaterThanOrEqual(parts);
    const client = plane.client.of(runs);
    const done = new Set<string>();
    const read = async () => plane.find(workflowRuns, "large");
    for (let round = 0; done.size < parts * stepsOfPart; round++) {
      if (round > 200) throw new Error(`only ${done.size} of ${parts * stepsOfPart} Runs`);

      await plane.elapse(200);
      const { items } = await client.list({ namespace });
      for (const run of items.filter(({ metadata }) => !done.has(metadata.name))) {
        done.add(run.metadata.name);
        const at = timestamp(plane.clock.now());
        const status = { phase: "Succeeded" as const, attempt: 1, exitCode: 0, startTime: at, completionTime: at };
        await client.update({ ...run, status }, "status");
      }
    }

    const run = await read();
    const children = (await client.list({ namespace })).items;
    const workspaces = (await plane.client.of(persistentWorkspaces).list({ namespace })).items;
    if (run === undefined) throw new Error("the run was deleted");

    const { breaks, maxLookups } = effort(run, children, workspaces);
    expect(breaks).toBeGreaterThanOrEqual(
      Object.values(run.status?.jobs ?? {}).filter(({ phase }) => phase === "Running").length,
    );
    expect(maxLookups).toBeLessThanOrEqual(3 * stepsOfPart);
    await plane.until(async () => (await read())?.status?.phase === "Succeeded");
    const { status } = (await read()) ?? {};
    expect(JSON.stringify(status).length).toBeLessThan(maxStoredBytes);
    plane.stop();
  },
);

const stepsOf = ({ jobs }: LargeWorkflow) =>
  Object.values(jobs).reduce((sum, job) => sum + ("steps" in job ? (job.steps?.length ?? 0) : 0), 0);

test.each(Object.entries(largeWorkflows))(
  "%s are admitted, and compiling them can be interrupted after each step",
  (_, large) => {
    const { jobs } = large;
    const run: WorkflowRun = { metadata: { uid: "uid", name: "large", namespace }, spec: { jobs } };
    expect(validateCreate("WorkflowRun", run)).toEqual([]);
    const work = compilingWorkflow({ jobs }, { path: "spec", languageOf: () => "bash" });
    let breaks = 0;
    while (work.next().done !== true) breaks++;
    expect(breaks).toBeGreaterThanOrEqual(stepsOf(large));
  },
);
