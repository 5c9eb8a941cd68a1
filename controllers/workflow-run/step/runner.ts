import type { PodService } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { ChildRunResult, StepRunSpec } from "#workflows/children/run.ts";
import type { StepPlan } from "#workflows/plan.ts";
import type { StepResult } from "#workflows/step-runner/protocol.ts";
import type { JobContext } from "../job/context.ts";
import type { StepContext } from "./context.ts";

export type BuiltSpec = { readonly ok: true; readonly spec: StepRunSpec } | Extract<ChildRunResult, { ok: false }>;

export type StepReport = StepResult & {
  readonly outputs: Readonly<Record<string, string>>;
  /** Explains why the source that the Run has stored cannot be used. */
  readonly sourceError?: string | undefined;
  /** Explains why the artifacts that the Run has stored cannot be used. */
  readonly artifactError?: string | undefined;
};

/** A service of a job that has an isolated Pod. */
export interface JobService {
  readonly id: string;
  readonly container: PodService;
  /** The ports that the service occupies in the Pod. */
  readonly ports: readonly string[];
}

/** A program that executes a step in its child Run, instead of a script. */
export interface StepRunner {
  /** Builds the spec of the Run from the statuses of this reconcile. */
  runSpec(context: StepContext, work: StepPlan["work"], runtimeName: string): BuiltSpec;
  /** Whether the step starts services, or waits for the services of an isolated Pod. */
  startsServices(context: JobContext, work: StepPlan["work"]): boolean;
  /** Returns the services that the step would start. @throws Error if a service is invalid */
  services(context: StepContext, work: StepPlan["work"]): readonly JobService[];
  /** Evaluates the title of a step whose turn has come. Returns undefined if the title needs no evaluation. */
  title(context: StepContext, work: StepPlan["work"]): string | undefined;
  /** Reads what a finished Run has reported. */
  report(context: JobContext, work: StepPlan["work"], run: Run): StepReport;
}
