/** Checks which children a stored status names, and what happens to the children that it no longer needs. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { named } from "#test/support/caches.ts";
import { forAll, oneOf, rarely, usually, type ValueOf } from "#test/support/for-all.ts";
import { observedStateOf } from "#test/support/large-workflows.ts";
import { childWorkspaceName } from "#workflows/children/workspace.ts";
import { allOwned } from "../run/context.ts";
import { earlierRunsIn, evictionThresholdFor, followUps } from "./follow-ups.ts";
import { namedBatches, namedChildren, namedRuns, namedWorkspaces } from "./names.ts";

const owner: WorkflowRun = { metadata: named("ci"), spec: {} };
const observed = observedStateOf(owner);
const owned = <T extends Run | PersistentWorkspace>(objects: readonly T[]) =>
  new Map(objects.map((object) => [object.metadata.name, { kind: "owned", object } as const]));
const nameOf = (jobAttempt: number, collision = 0) =>
  childWorkspaceName({ owner, job: { id: "a" }, jobAttempt, collision });

const jobPhases = oneOf(
  "Waiting",
  "Queued",
  "Running",
  "Running",
  "Suspended",
  "Stopping",
  "Succeeded",
  "Failed",
  "Skipped",
);
const isFinished = (phase: string) => ["Succeeded", "Failed", "Skipped"].includes(phase);

const workspaces = fc.record({
  job: fc.option(
    fc.record({
      phase: jobPhases,
      attempt: oneOf(1, 2),
      collision: oneOf(0, 0, 1, 2),
      keepsFiles: fc.boolean(),
      isMoving: rarely,
    }),
    { nil: undefined, freq: 10 },
  ),
  runPhase: oneOf("Running", "Failed"),
  /** The attempt and the collision in the name, and whether a Retry has relabelled the workspace. */
  attempt: oneOf(1, 1, 2),
  collision: oneOf(0, 0, 1),
  isRelabelled: rarely,
  phase: oneOf("Bound", "Bound", "Pending"),
  archive: oneOf(undefined, undefined, "moved", "moved", "other"),
  hasTtl: rarely,
  isDeleted: oneOf(false, false, false, false, false, true),
  mustSave: fc.boolean(),
});

function expectedFollowUps(situation: ValueOf<typeof workspaces>) {
  const { job, attempt, collision, hasTtl, isDeleted } = situation;
  const isOfEarlierAttempt = job !== undefined && job.attempt === 2 && attempt === 1 && !situation.isRelabelled;
  const isKeptForever = !hasTtl && !isDeleted;
  const hasMoved = job?.isMoving === true && situation.archive === "moved";
  const saved = hasMoved && !isDeleted;

  const keepsFiles = job?.keepsFiles === true && job.attempt === 2;
  const isFirstName = attempt === 1 && collision === 0;
  const isReused =
    keepsFiles && job.collision === 0 && isFirstName && !isFinished(job.phase) && !(hasMoved && isOfEarlierAttempt);
  const wasOwnName = keepsFiles && collision === 0 ? attempt === 1 : attempt === job?.attempt;
  const isReplaced = situation.phase === "Bound" && wasOwnName && collision < (job?.collision ?? 0);
  const hasFinished = job ? isFinished(job.phase) || isOfEarlierAttempt : situation.runPhase === "Failed";

  return {
    saved,
    unneeded: isKeptForever && (hasFinished || isReplaced) && !isReused && !saved,
    reclaimed: isReused && (isOfEarlierAttempt || hasTtl) ? [2] : [],
    resumed: isKeptForever && situation.mustSave && !saved && job?.phase !== "Suspended",
    threshold: job?.phase === "Failed" ? "NearlyFull" : "HalfFull",
  };
}

test("a workspace gets its TTL, loses it or is deleted, according to what its job still needs", () =>
  forAll(workspaces, 3000, (situation) => {
    const { job, attempt, collision, isRelabelled, phase, archive, hasTtl, isDeleted, mustSave } = situation;
    const workspace: PersistentWorkspace = {
      metadata: named(nameOf(attempt, collision), {
        labels: { [labels.job]: "a", ...((attempt > 1 || isRelabelled) && { [labels.attempt]: "2" }) },
        ...(isDeleted && { deletionTimestamp: "" }),
      }),
      spec: { runtime: "bash", save: mustSave, ...(hasTtl && { ttlSecondsAfterUnused: 60 }) },
      status: { phase, ...(archive && { save: { reason: "Requested", time: "", archive } }) },
    };
    const a: JobStatus | undefined = job && {
      phase: job.phase,
      ...(job.attempt > 1 && { attempt: 2 }),
      ...(job.attempt > 1 &&
        job.keepsFiles && { opened: { runAttempt: 2, attempt: 2, filesOf: { attempt: 1, collision: 0 } } }),
      ...(job.collision > 0 && { collision: job.collision }),
      ...(job.isMoving && { savedFiles: "moved" }),
    };
    const status = { phase: situation.runPhase, ...(a && { jobs: { a } }) };

    const { saved, unneeded, reclaimed, resumed } = followUps({ ...observed, workspaces: owned([workspace]) }, status);
    expect({
      saved: saved.includes(workspace),
      unneeded: unneeded.includes(workspace),
      reclaimed: reclaimed.map((each) => each.attempt),
      resumed: resumed.includes(workspace),
      threshold: evictionThresholdFor(workspace, status),
    }).toEqual(expectedFollowUps(situation));
  }));

const jobsWithRuns = fc.record({
  phase: jobPhases,
  isMoving: rarely,
  child: oneOf("steps", "steps", "steps", "Batch", "call"),
  steps: fc.array(
    fc.record({
      phase: oneOf("Waiting", "Running", "Stopping", "Failed"),
      inAction: fc.boolean(),
      isNamed: usually,
      run: oneOf("running", "running", "running", "finished", "cancelled", "deleted"),
      workspace: oneOf("own", "own", "other"),
      attempt: oneOf(undefined, "2"),
    }),
    { maxLength: 3 },
  ),
});

test("a status names the children of its unfinished work, and every other running Run is asked to terminate", () =>
  forAll(jobsWithRuns, 500, ({ phase, isMoving, child, ...generated }) => {
    const steps = (child === "steps" ? generated.steps : []).map((step, n) => ({ ...step, name: `run-${n}` }));
    const statuses = steps.map(({ name, phase, inAction, isNamed }) => {
      const script = { name, phase, ...(isNamed && { runName: name }) };
      return inAction ? { name, phase: "Running" as const, steps: [script] } : script;
    });
    const work = { steps: { steps: statuses }, Batch: { batchName: "child" }, call: { workflowRunName: "child" } }[
      child
    ];
    const status = {
      phase: "Running",
      jobs: { a: { phase, ...work, ...(isMoving && { savedFiles: "moved" }) } },
    } as const;
    const runs = steps.map(
      ({ name, run, workspace, attempt }): Run => ({
        metadata: named(name, {
          ...(attempt && { labels: { [labels.attempt]: attempt } }),
          ...(run === "deleted" && { deletionTimestamp: "" }),
        }),
        spec: {
          runtime: "bash",
          workspace: { name: workspace },
          ...(run === "cancelled" && { termination: { mode: "Immediate" } }),
        },
        status: { phase: run === "finished" ? "Failed" : "Running" },
      }),
    );
    const state = { ...observed, runs: owned(runs) };

    const namesOf = (list: readonly ({ name: string } | Run)[]) =>
      list.map((each) => ("name" in each ? each : each.metadata).name);
    const open = steps.filter((step) => !isFinished(phase) && step.isNamed && step.phase !== "Failed");
    const running = steps.filter(({ run }) => run === "running");
    const usesFiles =
      child === "steps" && phase !== "Waiting" && !isFinished(phase) && !(phase === "Suspended" && isMoving);
    expect(
      [namedRuns, namedBatches, namedChildren, namedWorkspaces].map((names) => names({ ...owner, status })),
    ).toEqual([
      namesOf(open),
      child === "Batch" && !isFinished(phase) ? ["child"] : [],
      child === "call" && !isFinished(phase) ? ["child"] : [],
      usesFiles ? [nameOf(1)] : [],
    ]);
    expect(namesOf(followUps(state, status).abandoned)).toEqual(
      namesOf(running.filter((step) => !open.includes(step) || step.phase === "Waiting")),
    );
    expect(namesOf(earlierRunsIn(allOwned(state.runs), "own", 2))).toEqual(
      namesOf(running.filter(({ workspace, attempt }) => workspace === "own" && attempt === undefined)),
    );
  }));
