import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { workflows } from "#api/resources.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { after, done, type Outcome } from "#kube/outcome.ts";
import { jsonEqual } from "#util/json.ts";
import { isForPastTime, type Results, resultsOf, withResults } from "./results.ts";

/** The results of a busy Workflow are collected for this long after each write. */
const writeIntervalMs = 10_000;

/** Records the last result, success and failure of each Workflow in its status. */
export function createWorkflowResult(deps: ControllerDeps, informers: Informers): Controller {
  const { client, clock } = deps;
  const controller = createController({ name: "workflow-result", reconcile, ...deps });
  // A run can be deleted or retried before the next write. After a restart, the cached runs fill this map again.
  const observed = new Map<string, Results>();
  const writtenAt = new Map<string, number>();

  informers.workflowRuns.onChange((old, next) => observe(next ?? old));
  informers.workflows.onChange((old, next) => {
    if (old?.metadata.uid === next?.metadata.uid) return;
    if (old !== undefined) for (const map of [observed, writtenAt]) map.delete(keyOf(old));
    if (next !== undefined) for (const run of informers.workflowRuns.byIndex("workflow", keyOf(next))) observe(run);
  });

  function observe(run: WorkflowRun | undefined): void {
    const results = run?.spec.workflowRef && resultsOf(run);
    if (run === undefined || results === undefined) return;

    const key = objectKey(run.metadata.namespace, run.spec.workflowRef?.name);
    const workflow = informers.workflows.get(key);
    if (workflow === undefined || isForPastTime(run, workflow.status)) return;

    // Earlier runs belong to a deleted Workflow that had the same name.
    observed.set(key, withResults(observed.get(key) ?? {}, results, workflow.metadata.creationTimestamp));
    controller.enqueue(key);
  }

  async function reconcile(key: string): Promise<Outcome> {
    const workflow = informers.workflows.get(key);
    if (workflow === undefined) return done;

    const { status: stored = {} } = workflow;
    const status = withResults(stored, observed.get(key) ?? {});
    if (jsonEqual(status, stored)) return done;

    const waitMs = (writtenAt.get(key) ?? -Infinity) + writeIntervalMs - clock.monotonic();
    if (waitMs > 0) return after(waitMs, "more results");

    const written = await ignoreNotFound(client.of(workflows).update({ ...workflow, status }, "status"));
    if (written === undefined) return done;

    writtenAt.set(key, clock.monotonic());
    informers.workflows.noteWrite(written, workflow.metadata.resourceVersion);
    return done;
  }

  return controller;
}
