import { findCondition } from "#api/conditions.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { timestamp } from "#api/time.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { after, asError, done, type Outcome } from "#kube/outcome.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { nextTime } from "#workflows/schedule.ts";
import { decide } from "./decide.ts";

/** Timers do not follow the time of day when that is set, or a machine sleeps. */
const longestWaitMs = 600_000;

/** Starts the runs of Workflows with `on.schedule`. */
export function createWorkflowSchedule(deps: ControllerDeps, informers: Informers): Controller {
  const { client, clock, recorder } = deps;
  const controller = createController({ name: "workflow-schedule", reconcile, ...deps });
  informers.workflows.onChange((_, next) => {
    if (next !== undefined && plainTriggers(next.spec).schedule.length > 0) controller.enqueue(keyOf(next));
  });
  informers.workflowRuns.onChange((old, next) => {
    if (old?.metadata.labels?.[labels.schedule] === undefined || old.status?.phase === next?.status?.phase) return;
    controller.enqueue(`${old.metadata.namespace}/${old.spec.workflowRef?.name}`);
  });

  async function reconcile(key: string): Promise<Outcome> {
    const workflow = informers.workflows.get(key);
    if (workflow === undefined || !isInForce(workflow)) return done;
    const { schedule } = plainTriggers(workflow.spec);
    const now = clock.now();
    let last = 0;
    for (const entry of schedule.entries()) {
      const { remove, start } = decide(workflow, entry, informers.workflowRuns.byIndex("workflow", key), now);
      for (const run of remove) {
        await orNothing(client.of(workflowRuns).delete(run.metadata, { preconditions: { uid: run.metadata.uid } }));
      }
      if (start === undefined) continue;
      await create(workflow, start.run);
      last = Math.max(last, start.time);
    }
    if (last > 0) {
      const status = { ...workflow.status, lastScheduleTime: timestamp(last) };
      informers.workflows.noteWrite(
        await client.of(workflows).update({ ...workflow, status }, "status"),
        workflow.metadata.resourceVersion,
      );
    }
    const waits = schedule.flatMap((entry) => nextTime(entry, now) ?? []).map((time) => time - clock.now());
    return waits.length === 0 ? done : after(Math.min(longestWaitMs, ...waits), "the next scheduled time");
  }

  async function create(workflow: Workflow, run: New<WorkflowRun>): Promise<void> {
    try {
      informers.workflowRuns.noteWrite(await client.of(workflowRuns).create(run));
    } catch (error) {
      if (isAlreadyExists(error)) return;
      const message = `could not create the WorkflowRun for on.schedule: ${asError(error).message}`;
      recordEvent(recorder, workflows, workflow, { type: "Warning", reason: "ChildRefused", message });
      throw error;
    }
  }

  return controller;
}

/** It is known to compile as it is now; the condition says what is wrong with the others. */
function isInForce({ metadata, status }: Workflow): boolean {
  const valid = findCondition(status?.conditions, "Valid");
  return (
    metadata.deletionTimestamp === undefined &&
    valid?.status === "True" &&
    valid.observedGeneration === metadata.generation
  );
}
