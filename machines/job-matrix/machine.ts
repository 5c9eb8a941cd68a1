import { emit, type SnapshotFrom, setup } from "xstate";
import { type FormerInstance, JobStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { parseTime, timestamp } from "#util/time.ts";
import type { StopRequest } from "../job/cancel.ts";
import { newJob } from "../job/machine.ts";
import {
  awaitsNeeds,
  type CommonJobEvent,
  failsByIf,
  failsWithoutSource,
  finished,
  needsGuards,
  skipsByIf,
} from "../job/start.ts";
import * as updates from "../job/status.ts";
import { withParent } from "../lib/flatten.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stay } from "../lib/observe.ts";
import { stored } from "../lib/persist.ts";
import { notSucceeded } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import { cannotStartReasons } from "../step/status.ts";
import { failsRun, isUnsuccessful, sumOfJobs, wasReplaced } from "../work/derive.ts";
import { failsToStart } from "../work/start.ts";

const matrixStartReasons = ["ExpressionFailed", "ArtifactAmbiguous", "StatusTooLarge"] as const;
export type MatrixStartReason = (typeof matrixStartReasons)[number];

/** The reasons why a matrix job fails. The job takes its instance's reason if that is more specific than JobFailed. */
export const instanceFailedReasons = ["JobFailed", "WorkspaceLost", ...cannotStartReasons] as const;
export type InstanceFailedReason = (typeof instanceFailedReasons)[number];

/** The workflow-run controller sends every event. `now` is milliseconds since the epoch. */
export type JobMatrixEvent =
  | CommonJobEvent<MatrixStartReason>
  /** The matrix is known. `former` lists instances that are no longer in it. */
  | { type: "MATRIX_RESOLVED"; instances: number; former?: FormerInstance[]; now: number }
  /** The statuses of the instances. */
  | ({ type: "INSTANCES_SEEN" } & Instances);

interface Instances {
  readonly instances: readonly (readonly [id: string, status: JobStatus])[];
  /** The value of `strategy.fail-fast`. */
  readonly failFast?: boolean;
  readonly runAttempt?: number | undefined;
  /** The merged outputs, once all instances have finished. Absent if they do not fit into the status. */
  readonly outputs?: Record<string, string>;
  /** Why the workflow is stopping. */
  readonly ending?: { readonly reason: updates.JobCancelReason; readonly message: string };
  readonly now: number;
}

/** Send CANCEL to the unfinished instances. */
export type JobMatrixEffect = { type: "cancelInstances"; request: StopRequest };

/**
 * An instance that a Retry has kept is not a trigger. Nor is a replaced instance, which is Failed in stored data from
 * before 0.7.0.
 */
const failFastTrigger = ({ instances, runAttempt = 1 }: Instances) =>
  instances.find(
    ([, job]) =>
      job.phase === "Failed" &&
      isUnsuccessful(job) &&
      job.reason !== "Superseded" &&
      (job.opened?.runAttempt ?? 1) === runAttempt,
  );

/** Returns the instance that failed first. */
function firstFailed(
  instances: readonly (readonly [id: string, status: JobStatus])[],
): readonly [string, JobStatus] | undefined {
  const completedAt = (job: JobStatus) => parseTime(job.completionTime) ?? Number.POSITIVE_INFINITY;
  return instances
    .filter(([, status]) => status.phase === "Failed" && isUnsuccessful(status))
    .toSorted(([, a], [, b]) => completedAt(a) - completedAt(b))[0];
}

function fail(fields: updates.JobFields, event: Instances): updates.JobFields {
  const failed = firstFailed(event.instances) ?? event.instances.find(([, status]) => failsRun(status));
  if (failed === undefined) {
    const message = "the outputs would exceed the size limit of the WorkflowRun's status";
    return updates.close(fields, { reason: "StatusTooLarge", message, now: event.now });
  }

  const [id, instance] = failed;
  const reason = instanceFailedReasons.find((each) => each === instance.reason) ?? "JobFailed";
  return updates.close(fields, { ...event, reason, message: notSucceeded(`job ${id}`, instance) });
}

function cancel(fields: updates.JobFields, event: Instances): updates.JobFields {
  return updates.stopped({ ...fields, ...event.ending }, event);
}

const firstReplaced = ({ instances }: Instances) => instances.find(([, status]) => wasReplaced(status));

function cancelAsReplaced(fields: updates.JobFields, event: Instances): updates.JobFields {
  const [id, instance = {}] = firstReplaced(event) ?? [];
  return updates.close(fields, { ...event, reason: "Superseded", message: notSucceeded(`job ${id}`, instance) });
}

function succeedEmpty(fields: updates.JobFields, { now }: { readonly now: number }): updates.JobFields {
  const ended = updates.succeed({ ...fields, startTime: timestamp(now) }, { now });
  return { ...ended, reason: "MatrixEmpty", message: "the matrix has no combinations" };
}

/** The lifecycle of a matrix job. Its instances are separate entries in `status.jobs`. */
export const jobMatrixMachine = setup({
  types: {} as StoredTypes<updates.JobFields, JobMatrixEvent, JobMatrixEffect>,
  actions: {
    cancelInstances: emit((_, event: Instances): JobMatrixEffect => {
      const message = `job ${failFastTrigger(event)?.[0]} failed, so fail-fast cancelled the other instances`;
      return { type: "cancelInstances", request: { reason: "InstanceFailed", message } };
    }),
  },
  guards: {
    ...needsGuards,
    /** The matrix has no combinations. Such a matrix is valid only with `allow-empty`. */
    hasNoInstances: (_, { instances }: { instances: number }) => instances === 0,
    /**
     * `fail-fast` is on, an instance failed in this attempt of the run without `continue-on-error`, and another is
     * unfinished.
     */
    failsFast: (_, event: Instances) =>
      event.failFast === true &&
      failFastTrigger(event) !== undefined &&
      event.instances.some(([, { phase }]) => !hasEnded(phase)),
    /** At least one instance has not finished. */
    anInstanceIsUnfinished: (_, { instances }: Instances) =>
      sumOfJobs(instances.map(([, status]) => status)) === "Open",
    /** A concurrency group replaced an instance, and no instance failed. */
    replacedWithoutFailure: (_, event: Instances) =>
      firstReplaced(event) !== undefined && firstFailed(event.instances) === undefined,
    /** The workflow is stopping, the stop cancelled or skipped an instance, and no instance failed. */
    stoppedWithoutFailure: (_, { instances, ending }: Instances) =>
      ending !== undefined && firstFailed(instances) === undefined && instances.some(([, status]) => failsRun(status)),
    /** An instance failed, was cancelled or was skipped by a stop, or the merged outputs are too large. */
    anInstanceOrOutputFailed: (_, { instances, outputs }: Instances) =>
      instances.some(([, status]) => failsRun(status)) || outputs === undefined,
  },
}).createMachine({
  id: "job-matrix",
  description:
    "A matrix job represents a group of instances. The instances do the work, and the job's phase is derived from their phases.",
  context: { status: {} },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The job is waiting for the jobs in `needs` to finish.",
      on: {
        ...awaitsNeeds,
        // Only the run can stop a whole matrix.
        CANCEL: { ...awaitsNeeds.CANCEL, meta: { writer: "controller", reason: updates.cancelReasons } },
        IF_EVALUATED: [...skipsByIf, failsByIf],
        SOURCE_FAILED: failsWithoutSource(updates.close),
        CANNOT_START: failsToStart(updates.close, matrixStartReasons),
        MATRIX_RESOLVED: [
          {
            guard: { type: "hasNoInstances", params: ({ event }) => event },
            target: "Succeeded",
            actions: write(succeedEmpty),
            description: "The matrix is empty, so there is nothing to run.",
            meta: { writer: "controller", reason: "MatrixEmpty" },
          },
          {
            target: "Running",
            actions: write(updates.expand),
            description: "The job's dependencies are satisfied. Its instances are added to the status.",
            meta: { writer: "controller" },
          },
        ],
      },
    },
    Running: {
      description: "The instances are running or waiting to start.",
      on: {
        INSTANCES_SEEN: [
          {
            guard: { type: "failsFast", params: ({ event }) => event },
            actions: { type: "cancelInstances", params: ({ event }) => event },
            description: "An instance failed, so the other instances are asked to stop.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "anInstanceIsUnfinished", params: ({ event }) => event },
            actions: stay,
            description: "The job waits for all of its instances.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "replacedWithoutFailure", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(cancelAsReplaced),
            description: "A newer member of its concurrency group does the work of an instance.",
            meta: { writer: "controller", reason: "Superseded" },
          },
          {
            guard: { type: "stoppedWithoutFailure", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(cancel),
            description: "The instances have finished because the workflow is stopping.",
            meta: { writer: "controller", reason: updates.cancelReasons },
          },
          {
            guard: { type: "anInstanceOrOutputFailed", params: ({ event }) => event },
            target: "Failed",
            actions: write(fail),
            description: "An instance did not succeed, or the merged outputs are too large.",
            meta: { writer: "controller", reason: instanceFailedReasons },
          },
          {
            target: "Succeeded",
            actions: write(updates.succeed),
            description: "Every instance succeeded. Their outputs are merged.",
            meta: { writer: "controller" },
          },
        ],
      },
    },
    ...withParent("Finished", finished, {
      Succeeded: { tags: ["terminal"], description: "Every instance succeeded, or the matrix was empty." },
      Failed: { tags: ["terminal"], description: "An instance failed, or the matrix could not be evaluated." },
      Cancelled: {
        tags: ["terminal"],
        description: "The workflow was stopping, or an instance was replaced.",
      },
      Skipped: { tags: ["terminal"], description: "The job did not run." },
    }),
  },
});

export type JobMatrixSnapshot = SnapshotFrom<typeof jobMatrixMachine>;

/** Converts between the statechart's state and the stored status. A job without a status has not started. */
export const { restore: restoreJobMatrix, toStatus: jobMatrixStatus } = stored(jobMatrixMachine, JobStatus, newJob());
