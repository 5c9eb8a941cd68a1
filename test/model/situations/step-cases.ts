import type { StepSpec } from "#api/kinds/job.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { findStep, type StepContext } from "#controllers/workflow-run/step/context.ts";
import type { StepStartEvent } from "#machines/step/start.ts";
import { timestamp } from "#util/time.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { job, step } from "../arrangements/workflow-fixture.ts";
import {
  type Case,
  containing,
  ending,
  jobContextOf,
  now,
  type Objects,
  overdueRun,
  planWith,
  suspendedRun,
  terminatedRun,
} from "./job-objects.ts";

/** The objects around the second step of a job. */
export interface StepObjects extends Objects {
  /** The name of the subject in the plan. */
  readonly planned?: string;
  /** The first step. By default, it has succeeded without leaving files. */
  readonly first?: Partial<StepStatus>;
  readonly job?: Partial<JobStatus>;
}

export const stopping = { phase: "Stopping", ...ending, stopTime: timestamp(now) } as const;

export const stoppedAgo = (ms: number) => ({ ...stopping, stopTime: timestamp(now - ms) });

/** The facts about the stopping job, whose second step is in the given phase. */
export const stoppingJob = (phase: StepStatus["phase"], cleanupUsedMs = 0) =>
  ({ cleanupUsedMs, steps: ["Succeeded", phase], hasFiles: true, isTerminating: false }) as const;

/** The CANCEL event of a running step that has either `if: always()` or no condition. */
export const cancelAfter = (ms: number, isAlways: boolean) =>
  ({ type: "CANCEL", stopping: [stoppingJob("Running", ms)], checksStatus: isAlways, value: isAlways }) as const;

export const stepPlan = (subject: StepSpec) =>
  planWith(job([step("first"), { ...subject, name: "step" }]), {
    steps: [step("test"), step("package")],
    outputs: { version: { value: "1" } },
  });

export function stepContextOf<Work = StepPlan["work"]>(subject: StepStatus, objects: StepObjects): StepContext<Work> {
  const steps: StepStatus[] = [
    { name: "first", phase: "Succeeded", ...objects.first },
    { ...subject, name: objects.planned ?? "step" },
  ];
  const status: JobStatus = { phase: "Running", attempt: 1, steps, ...objects.job };
  const context = findStep(jobContextOf(status, objects), objects.planned ?? "step");
  if (context === undefined) throw new RangeError("the job has no step named step");
  return context as StepContext<Work>;
}

const facts = {
  type: "TURN_SEEN",
  job: { phase: "Running", message: "" },
  stopping: [],
  checksStatus: false,
  isSuspended: false,
  isAboutToEnd: false,
  isGate: false,
  message: "its if condition is false: success()",
  now,
} as const;
export const turn: StepStartEvent = { ...facts, value: true };

/** The situations that all kinds of waiting steps share. */
export function turnCases<Event>(
  subject: StepSpec,
  due: Event,
): Record<string, Case<StepObjects, Event | StepStartEvent>> {
  const reports = (more: Partial<StepStartEvent>, objects: Partial<StepObjects>, spec: Partial<StepSpec> = {}) =>
    [
      { plan: stepPlan({ ...subject, ...spec }), ...objects },
      { ...facts, isGate: subject.suspend !== undefined, ...more },
      due,
    ] as const;
  const cleanup = { job: { phase: "Stopping", ...ending }, stopping: [stoppingJob("Waiting")] } as const;
  const tolerates = subject.suspend === undefined;
  return {
    "the step is due": reports({ value: true }, {}),
    "the run is suspended": reports({ value: true, isSuspended: true }, suspendedRun),
    "the job is about to end": reports({ value: true, isAboutToEnd: true }, overdueRun),
    "an earlier step failed": reports({ value: false, failedStep: "first" }, { first: { phase: "Failed" } }),
    "the job is stopping": reports({ ...cleanup, value: false }, { job: stopping }),
    "the cleanup deadline is reached": reports(
      { ...cleanup, stopping: [stoppingJob("Waiting", 300_000)], value: false },
      { job: stoppedAgo(300_000) },
    ),
    "the run is terminated": reports(
      { ...cleanup, stopping: [{ ...stoppingJob("Waiting"), isTerminating: true }], value: false },
      { job: stopping, ...terminatedRun },
    ),
    "the step cleans up": reports(
      { ...cleanup, value: true, checksStatus: true, message: containing("cancelled()") },
      { job: stopping },
      { if: "cancelled()" },
    ),
    "the condition is false": reports(
      { value: false, message: "its if condition is false: false" },
      {},
      { if: "false" },
    ),
    "the condition is invalid": reports(
      { message: containing("if: "), ...(tolerates && { continued: true }) },
      {},
      { if: "fromJSON('{')", ...(tolerates && { "continue-on-error": true }) },
    ),
  };
}
