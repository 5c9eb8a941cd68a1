/** The situations that all kinds of jobs share. */

import { expect } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { ConcurrencyStatus, JobStatus } from "#api/kinds/workflow-run.ts";
import type { CommonJobEvent, QueueEvent, Slots } from "#machines/job/start.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { leavingOut } from "../arrangements/shared-scenarios.ts";
import { outsideGithubJobs, outsideOnlyJobs } from "../samples/turns.ts";
import {
  type Case,
  compiled,
  containing,
  ending,
  now,
  type Objects,
  overdueRun,
  planWith,
  slots,
  suspendedRun,
  terminatedRun,
} from "./job-objects.ts";

const done: JobStatus = { phase: "Succeeded" };
const ifFacts = {
  type: "IF_EVALUATED",
  checksStatus: false,
  isSuspended: false,
  message: "its if condition is false: success()",
  now,
} as const;
const dependencies = ["left", "right", "root"].map((id) => ({ id, ...done }));
const needsDone = { type: "NEEDS_SEEN", needs: ["Succeeded", "Succeeded", "Succeeded"], now } as const;
const ifTrue = { ...ifFacts, dependencies, value: true };

/** The events of a job whose dependencies have succeeded. */
export const satisfied = [needsDone, ifTrue] as const;
export const cancel = { type: "CANCEL", ...ending, now } as const;
export const sentByRetry = {
  RETRY_REQUESTED: "a Retry WorkflowAction",
  SKIP_REQUESTED: "a Skip WorkflowAction",
  ADOPT: "the plan of a run with spec.reuse",
};

/** @param resolved the event that reports the job's inputs */
export function waitingCases<Event extends { readonly type: string }>(
  build: JobSpec,
  resolved: Event,
): Record<string, Case<Objects, Event | CommonJobEvent>> {
  const plan = planWith(build);
  const after = (
    id: string,
    status: JobStatus,
    value: boolean,
    condition?: string,
  ): Case<Objects, Event | CommonJobEvent> => {
    const all = dependencies.map((dependency) => (dependency.id === id ? { id, ...status } : dependency));
    return [
      { plan: condition ? planWith({ ...build, if: condition }) : plan, jobs: { [id]: status } },
      { ...needsDone, needs: all.map(({ phase }) => phase) },
      {
        ...ifFacts,
        dependencies: all,
        value,
        ...(condition && { checksStatus: true, message: containing(condition) }),
      },
      resolved,
    ];
  };

  const afterReplacement = (
    condition: string,
    valueIfCancelled: boolean,
    run: Objects["run"] = {},
  ): Case<Objects, Event | CommonJobEvent> => {
    const all = dependencies.map((each) => (each.id === "root" ? ({ ...each, phase: "Cancelled" } as const) : each));
    return [
      {
        plan: planWith({ ...build, if: condition }),
        run,
        jobs: { root: { phase: "Cancelled", reason: "Superseded" } },
      },
      { ...needsDone, needs: all.map(({ phase }) => phase) },
      { ...ifTrue, dependencies: all, checksStatus: true, message: containing(condition), valueIfCancelled },
      resolved,
    ];
  };

  const { bySelection, byFilter, id } = leavingOut(build);
  const noNeeds = { ...needsDone, needs: [] };
  const alone = { ...ifTrue, dependencies: [] };
  // GitHub jobs have additional steps.
  const github = { ...resolved, ...("steps" in resolved && { steps: expect.any(Array) }) };
  return {
    "the dependencies succeeded": [{ plan }, ...satisfied, resolved],
    "one dependency is running": after("right", { phase: "Running" }, false),
    "a dependency failed": after("left", { phase: "Failed" }, false),
    "a dependency failed with continue-on-error": after("left", { phase: "Failed", continued: true }, true),
    "an indirect dependency was skipped": after("root", { phase: "Skipped" }, false),
    "an indirect dependency is being retried": after("root", { phase: "Running" }, false),
    "the job handles a failure": after("left", { phase: "Failed" }, true, "failure()"),
    "there is no failure to handle": after("left", done, false, "failure()"),
    "the job follows a replaced job": afterReplacement("!cancelled()", false),
    "the job of a run from before 0.7.0 would not follow a failure": afterReplacement("!failure()", false, {
      startTime: timestamp(now),
    }),
    "the job cleans up after a replaced job": afterReplacement("always()", true),
    "the condition is invalid": [
      { plan: planWith({ ...build, if: "fromJSON('{')", "continue-on-error": true }) },
      needsDone,
      { ...ifFacts, dependencies, message: containing("if: "), continued: true },
      resolved,
    ],
    "the run is suspended": [{ plan, ...suspendedRun }, needsDone, { ...ifTrue, isSuspended: true }, resolved],
    "the run is ending": [{ plan, ...terminatedRun }, cancel, ...satisfied, resolved],
    "the source could not be fetched": [
      {
        plan: compiled({
          source: { git: { repoURL: "https://git.example.com/team/app", "runs-on": "bash" } },
          jobs: { build: { ...build, ...(build.uses && { with: { x: "${{ run.commit }}" } }) } },
        }),
        jobs: { source: { phase: "Failed" } },
      },
      noNeeds,
      alone,
      {
        type: "SOURCE_FAILED",
        receivesFiles: build.uses === undefined,
        readsCommit: build.uses !== undefined,
        expectsFailure: false,
        hasCheckout: false,
        message: containing("the source is not available: job source"),
        now,
      },
      resolved,
    ],
    "onlyJobs names another job": [
      { plan: compiled({ jobs: { first: build, build } }), spec: { onlyJobs: ["first"] } },
      { ...noNeeds, selection: { ...outsideOnlyJobs, isImplicit: false } },
      alone,
      resolved,
    ],
    "the job is not selected": [
      { plan: compiled(bySelection) },
      { ...noNeeds, selection: { ...outsideGithubJobs, isImplicit: false } },
      alone,
      github,
    ],
    "a filter excludes the job": [
      { plan: compiled(byFilter), id, jobs: { "build.0": { phase: "Waiting", matrix: { n: 1 } } } },
      noNeeds,
      { ...alone, exclusions: build.strategy ? [containing("not 1"), containing("not 2")] : [containing("not 1")] },
      github,
    ],
  };
}

/** The job is the second instance of a matrix whose first instance has failed. */
export function instanceCases<Event>(
  build: JobSpec,
  resolved: Event,
): Record<string, Case<Objects, Event | CommonJobEvent>> {
  const instance = (failFast: boolean): Objects => ({
    plan: planWith({ ...build, strategy: { matrix: { n: [1, 2] }, "fail-fast": failFast } }),
    id: "build.1",
    jobs: { build: { phase: "Running", instances: 2 }, "build.0": { phase: "Failed" } },
  });
  const message = "job build.0 failed, so fail-fast cancelled the other instances";
  return {
    "another instance failed with fail-fast": [
      instance(true),
      { ...cancel, reason: "InstanceFailed", message },
      ...satisfied,
      resolved,
    ],
    "another instance failed without fail-fast": [instance(false), ...satisfied, resolved],
  };
}

const deployment: JobSpec = {
  "runs-on": "bash",
  github: { environment: "live", concurrency: "deploy" },
  steps: [{ id: "ship", github: { step: { run: "true" } } }],
};

export function groupCases<Event>(
  build: JobSpec,
  resolved: Event,
): Record<string, Case<Objects, Event | CommonJobEvent<"EnvironmentNotAllowed"> | QueueEvent>> {
  const plan = planWith({ ...build, concurrency: { group: "deploy" } });
  const message = "displaced";
  const member = (phase: ConcurrencyStatus["phase"], more: Partial<ConcurrencyStatus> = {}): Objects => ({
    plan,
    run: { concurrency: [{ job: "build", phase, group: "deploy", joinTime: timestamp(now), message, ...more }] },
  });
  const rejected = [
    { ...cancel, reason: "Superseded", message },
    needsDone,
    { ...ifTrue, isRejectedByGroup: true },
  ] as const;
  return {
    "the job has not joined its group": [{ plan }, ...satisfied, resolved, { type: "GROUP_NOT_HELD" }],
    ...(build.uses === undefined && {
      "a job whose environment is not allowed displaces nobody": [
        { plan: compiled({ github: {}, jobs: { build: deployment } }) },
        { ...needsDone, needs: [] },
        { ...ifTrue, dependencies: [] },
        { type: "CANNOT_START", reason: "EnvironmentNotAllowed", message: containing('"live" is not allowed'), now },
        { ...resolved, steps: ["set-up-job", "ship"] },
      ],
    }),
    "the job holds its group": [member("InProgress"), ...satisfied, resolved],
    "the job was displaced": [
      member("Cancelled"),
      ...rejected,
      resolved,
      { type: "GROUP_REJECTED", reason: "Superseded", message, now },
    ],
    "the job would wait forever": [
      member("Cancelled", { reason: "ConcurrencyDeadlock" }),
      ...rejected,
      resolved,
      { type: "GROUP_REJECTED", reason: "ConcurrencyDeadlock", message, now },
    ],
    "the group has no name": [
      member("Cancelled", { group: "" }),
      ...rejected,
      resolved,
      { type: "GROUP_REJECTED", reason: "ExpressionFailed", message, now },
    ],
  };
}

export const slotsSeen = ({ nextAttemptTime }: JobStatus, time = now) =>
  ({ type: "SLOTS_SEEN", ...slots, isBackingOff: time < (parseTime(nextAttemptTime) ?? 0) }) as const;

export function queuedCases<Event>(build: JobSpec, due: (status: JobStatus) => Event) {
  const plan = planWith(build);
  // A cleanup job with a timeout has no deadline while it is queued.
  const { timeout: _, ...withoutTimeout } = build;
  const cleanup = planWith({ ...withoutTimeout, if: "always()" });
  const at =
    (offsetMs: number, objects: Partial<Objects> = {}, facts: Partial<Slots> = {}) =>
    (status: JobStatus): Case<Objects, Event | QueueEvent> => {
      const time = { now: (parseTime(status.nextAttemptTime) ?? now) + offsetMs };
      return [
        { plan, ...objects, ...time },
        { ...slotsSeen(status, time.now), ...facts },
        { ...due(status), ...time },
      ];
    };

  const timedOut =
    (cleanupUsedMs: number) =>
    (status: JobStatus): Case<Objects, Event | CommonJobEvent | QueueEvent> => [
      {
        plan: cleanup,
        run: { ...terminatedRun.run, reason: "TimedOut", stopTime: timestamp(now - 400_000) },
        jobs: { left: { ...done, completionTime: timestamp(now - cleanupUsedMs) } },
      },
      {
        ...cancel,
        reason: "TimedOut",
        allowsCleanup: true,
        checksStatus: true,
        value: true,
        trueWithoutStop: true,
        cleanupUsedMs,
      },
      slotsSeen(status),
      due(status),
    ];
  const member = {
    job: "build",
    phase: "Cancelling",
    group: "deploy",
    joinTime: timestamp(now),
    message: ending.message,
  } as const;
  const replaced: Objects = {
    plan: planWith({ ...build, concurrency: { group: "deploy" } }),
    run: { concurrency: [member] },
  };
  const others = {
    a: { phase: "Running" },
    b: { phase: "Stopping" },
    matrix: { phase: "Running", instances: 1 },
  } as const;
  return {
    "the attempt is due": at(0),
    "the attempt is almost due": at(-1),
    "spec.parallelism is reached": at(
      0,
      { spec: { parallelism: 2 }, jobs: others },
      { jobs: { running: 2, limit: 2 } },
    ),
    "the run is suspended": at(0, suspendedRun, { isSuspended: true }),
    "the parent run is suspended": at(0, { observed: { heldBy: "parent" } }, { isSuspended: true }),
    "the run is about to end": at(0, overdueRun, { isAboutToEnd: true }),
    "the run is ending": (status: JobStatus) =>
      [{ plan, ...terminatedRun }, cancel, slotsSeen(status), due(status)] as const,
    "a newer member of its group has replaced the job": (status: JobStatus) =>
      [replaced, { ...cancel, reason: "Superseded" }, slotsSeen(status), due(status)] as const,
    "the deadline of a cleanup job is near": timedOut(299_999),
    "the deadline of a cleanup job is reached": timedOut(300_000),
  };
}
