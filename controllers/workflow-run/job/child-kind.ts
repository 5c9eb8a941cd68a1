import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { KubeObject, New } from "#api/meta.ts";
import type { OwnResource } from "#api/resources.ts";
import type { FailureCause } from "#api/runs/spec.ts";
import type { Informers } from "#controllers/informers.ts";
import type { Informer } from "#kube/informer.ts";
import type { JobFields } from "#machines/job/status.ts";
import type { ChildName, ChildProgress, ChildStartReason } from "#machines/job-workflow/machine.ts";
import type { JobPlan } from "#workflows/plan.ts";
import type { Found, ObservedState } from "../run/context.ts";
import type { JobContext } from "./context.ts";

export type Child = KubeObject & { readonly status?: { readonly startTime?: string } };

export interface NotBuilt {
  readonly ok: false;
  /** Default: ExpressionFailed. */
  readonly reason?: ChildStartReason;
  readonly message: string;
  readonly waitsForRuntime?: true;
}

export type BuiltChild<T extends Child> = { readonly ok: true; readonly child: New<T> } | NotBuilt;

export type ChildResult = Pick<WorkflowRunStatus, "reason" | "message" | "outputs"> &
  Pick<JobStatus, "artifacts" | "noRetry"> & { readonly succeeded: boolean; readonly wasReplaced?: boolean };

/** A kind of object that does all the work of a job. */
export interface ChildKind<T extends Child = Child> {
  readonly resource: OwnResource<T>;
  informer(informers: Informers): Informer<T>;
  find(observed: ObservedState, name: string): Found<T> | undefined;
  /** Returns the field of the job's status that records the child's name. */
  nameField(name: string): ChildName;
  /** Builds the child that a job's status names. */
  build(context: JobContext, work: JobPlan["work"], job: JobFields): BuiltChild<T>;
  /** Returns the name of an earlier child that the job can continue, instead of creating a new one. */
  earlierChild?(context: JobContext): string | undefined;
  /** Returns why the child cannot make progress. */
  wait(child: T, context: JobContext): ChildProgress["wait"];
  /** Returns the causes of a child's failure, for a `retry` that selects reasons or exit codes. */
  failures?(child: T, observed: ObservedState): FailureCause[];
  /** Returns what a finished child has read. */
  reads(child: T, job: JobPlan): JobStatus["reads"];
  /** Whether the child was told to stop. */
  isStopped?(child: T): boolean;
  /** Returns the child's result, or undefined if the child has not finished. */
  result(child: T, job: JobFields, isStopping: boolean): ChildResult | undefined;
}
