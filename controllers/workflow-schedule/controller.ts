import { findCondition } from "#api/conditions.ts";
import { jsonEqual } from "#api/json.ts";
import type { Workflow, WorkflowSpec, WorkflowStatus } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { clip } from "#api/text.ts";
import { timestamp } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { holdRecheckMs, isHeld } from "#controllers/archive/protection.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { after, asError, done, type Outcome } from "#kube/outcome.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { plainTriggers, type Schedule } from "#workflows/plain/triggers.ts";
import { nextTime } from "#workflows/schedule.ts";
import { upcomingTimes } from "#workflows/upcoming.ts";
import { decide } from "./decide.ts";

/** Timers do not follow the wall clock when the clock is set or the machine sleeps. */
const longestWaitMs = 600_000;

/** Starts the runs of Workflows with `on.schedule`, and reports the next scheduled time. */
export function createWorkflowSchedule(deps: ControllerDeps, informers: Informers): Controller {
  const { client, clock, recorder } = deps;
  const controller = createController({ name: "workflow-schedule", reconcile, ...deps });
  informers.workflows.onChange((_, next) => {
    if (next === undefined) return;
    if (plainTriggers(next.spec).schedule.length > 0 || next.status?.schedule !== undefined)
      controller.enqueue(keyOf(next));
  });
  informers.workflowRuns.onChange((old, next) => {
    if (old?.metadata.labels?.[labels.schedule] === undefined || old.status?.phase === next?.status?.phase) return;
    controller.enqueue(`${old.metadata.namespace}/${old.spec.workflowRef?.name}`);
  });

  async function reconcile(key: string): Promise<Outcome> {
    const workflow = informers.workflows.get(key);
    if (workflow === undefined) return done;
    const valid = validityOf(workflow);
    if (valid === "False") await report(workflow, {});
    if (valid !== "True") return done;
    const { schedule } = plainTriggers(workflow.spec);
    const now = clock.now();
    let last = 0;
    let maxWaitMs = longestWaitMs;
    for (const entry of schedule.entries()) {
      const { remove, start } = decide(workflow, entry, informers.workflowRuns.byIndex("workflow", key), now);
      for (const run of remove) {
        const { uid, resourceVersion } = run.metadata;
        const isHistory = hasEnded(run.status?.phase);
        // A Retry that the cache has not seen yet would make the archived record outdated.
        const preconditions = isHistory && deps.archive ? { uid, resourceVersion } : { uid };
        if (isHistory && isHeld(deps, informers, run)) maxWaitMs = holdRecheckMs;
        else await orNothing(client.of(workflowRuns).delete(run.metadata, { preconditions }));
      }
      if (start === undefined) continue;
      await create(workflow, start.run);
      last = Math.max(last, start.time);
    }
    await report(workflow, {
      ...scheduleStatus(workflow.spec, now),
      ...(last > 0 && { lastScheduleTime: timestamp(last) }),
    });
    const waits = schedule.flatMap((entry) => nextTime(entry, now) ?? []).map((time) => time - clock.now());
    return waits.length === 0 ? done : after(Math.min(maxWaitMs, ...waits), "the next scheduled time");
  }

  /** Replaces the schedule fields of the status, and writes the status if it has changed. */
  async function report(workflow: Workflow, fields: WorkflowStatus): Promise<void> {
    const { schedule: _schedule, nextScheduleTime: _next, ...rest } = workflow.status ?? {};
    const status = { ...rest, ...fields };
    if (jsonEqual(status, workflow.status)) return;
    const written = await client.of(workflows).update({ ...workflow, status }, "status");
    informers.workflows.noteWrite(written, workflow.metadata.resourceVersion);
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

/** Returns the status of the Valid condition. Undefined if the current spec has not been checked, or the Workflow is being deleted. */
function validityOf({ metadata, status }: Workflow): string | undefined {
  const valid = findCondition(status?.conditions, "Valid");
  const isCurrent = metadata.deletionTimestamp === undefined && valid?.observedGeneration === metadata.generation;
  return isCurrent ? valid?.status : undefined;
}

/** Returns the status fields that show the schedule of a valid Workflow. `now` is in milliseconds since the epoch. */
function scheduleStatus(spec: WorkflowSpec, now: number): Pick<WorkflowStatus, "schedule" | "nextScheduleTime"> {
  const entries = plainTriggers(spec).schedule;
  if (entries.length === 0) return {};
  const [next] = upcomingTimes(spec, now, 1);
  return {
    schedule: clip(entries.map(describeEntry).join("; "), 1024),
    // kubectl prints this value unchanged, and scheduled times are whole minutes.
    ...(next !== undefined && { nextScheduleTime: new Date(next).toISOString().replace(".000Z", "Z") }),
  };
}

function describeEntry({ cron, timezone, timeZone = timezone, suspend }: Schedule): string {
  const notes = [...(timeZone === undefined ? [] : [timeZone]), ...(suspend ? ["suspended"] : [])];
  return notes.length === 0 ? cron : `${cron} (${notes.join(", ")})`;
}
