import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { BatchSpec } from "#api/kinds/batch.ts";
import type { GitSource } from "#api/kinds/git-source.ts";
import type { GithubCaller, WorkflowGithub } from "#api/kinds/github.ts";
import type { Approvers, JobBatch, JobSpec } from "#api/kinds/job.ts";
import type { RunInstall } from "#api/kinds/run-inputs.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { FieldError } from "#api/kubernetes/field-error.ts";
import type { RetryRules } from "#api/runs/spec.ts";
import type { ArtifactReference, ArtifactSource } from "./compile/references.ts";
import type { ResourcesPlan } from "./compile/resources.ts";
import type { Condition, Template } from "./expressions/compile.ts";
import type { ContextValues, EvaluationResult } from "./expressions/evaluate.ts";
import type { ExternalValue } from "./expressions/external-value.ts";
import type { ValueTemplate } from "./expressions/value.ts";
import type { InputPlan, InputValue } from "./inputs/inputs.ts";
import type { JobForm, WorkflowForm } from "./plain/github-forms.ts";
import type { ListedStep } from "./plain/github-steps.ts";
import type { Language } from "./script/language.ts";
import type { StepTask } from "./step-runner/protocol.ts";

/** Variables by name. A variable with `valueFrom` has `external`, and an empty template. */
export type EnvPlan = ReadonlyMap<string, Template & { readonly external?: ExternalValue }>;

/** A literal boolean, or a condition to evaluate later. */
export type Flag = boolean | Condition;

/** Retries after a failure. */
export interface RetryPlan extends RetryRules {
  /** The total number of attempts. */
  readonly attempts: number;
}

/** A group of runs and jobs in which only one is in progress at a time. */
export interface ConcurrencyPlan {
  readonly group: Template;
  readonly cancelInProgress: Flag;
  /** Evaluates to `single` or `max`. */
  readonly queue?: Template;
  /** Evaluates to the number of members that can be in progress together. */
  readonly limit?: Template;
  /** Returns the repository that the group belongs to. Without one, the group applies to the whole namespace. */
  repository?(values: ContextValues): string | undefined;
}

/** Programs that `shell` can name. */
export type Shell = Exclude<Language, "other">;

/** A script, which becomes a child Run. */
export interface ScriptWork {
  readonly kind: "run";
  readonly run: Template;
  /** The script's interpreter. Defaults to the program in a `#!` line, or the Runtime's interpreter. */
  readonly shell?: Shell;
  /** `working-directory`. */
  readonly directory?: Template;
  /** `retention-days`. */
  readonly retentionDays?: number;
  /** Set in a run that started before 0.7.0, in which only `shell: bash` enables `pipefail`. */
  readonly hasFirstRules?: true;
}

/** A value that a Resume supplies. */
export interface GateOutput {
  readonly default?: string;
  readonly description?: string;
  /** The allowed values. */
  readonly options?: readonly string[];
}

/** A step that waits for a Resume. */
export interface GateWork {
  readonly kind: "gate";
  readonly approvers?: Approvers;
  /** The gate has only a duration, so it asks no question. */
  readonly isPause: boolean;
  /** Milliseconds after which the gate opens or fails. If absent, it waits indefinitely. */
  readonly durationMs?: number;
  readonly message?: Template;
  readonly outputs: ReadonlyMap<string, GateOutput>;
}

/** A step that runs the steps of an Action. */
export interface ActionWork {
  readonly kind: "action";
  /** Name of the Action. */
  readonly action: string;
  readonly plan: ActionPlan;
  readonly with: ReadonlyMap<string, Template>;
}

/** A built-in action or a service in a kruntimes workflow, which the step runner executes in a child Run. */
export interface BuiltInWork {
  readonly kind: "builtIn";
  /** The expressions in the task follow the rules of kruntimes. */
  readonly task: StepTask;
  /** The strings in the task that contain expressions. */
  readonly templates: ReadonlyMap<string, Template>;
}

/** A step of a GitHub workflow, which the step runner executes in a child Run. */
export interface GithubWork {
  readonly kind: "github";
  readonly step: ListedStep;
}

/** The step that fetches a Workflow's Git source. */
export interface FetchWork {
  readonly kind: "fetch";
  readonly git: GitSource;
  /** `commitSHA`. */
  readonly ref: Template;
}

/** The step that compares the source with the source of a reused run. */
export interface CompareWork {
  readonly kind: "compare";
}

/** A step of a job or an Action. In an Action, it is always a script and downloads no artifacts. */
export interface StepPlan {
  readonly name: string;
  /** The start of a script that has no name, which becomes the step's title. */
  readonly firstLine?: string;
  /** Position in its job or Action, from 0. */
  readonly index: number;
  /** Path of the step in the spec, for messages. */
  readonly path: string;
  /** Defaults to success(). */
  readonly if?: Condition;
  readonly env: EnvPlan;
  /** The timeout as written, which is passed to the step's Run. */
  readonly timeout?: string;
  readonly timeoutMs?: number;
  /** Default false. */
  readonly continueOnError: Flag;
  readonly retry?: RetryPlan;
  readonly artifacts: readonly ArtifactSource[];
  readonly work: ScriptWork | GateWork | ActionWork | BuiltInWork | GithubWork | FetchWork | CompareWork;
}

/** One combination of the values of a matrix. */
export interface MatrixInstance {
  /** The key in `status.jobs`, as `<job>.<index>`. Job ids cannot contain a dot, but label values can. */
  readonly key: string;
  /** Zero-based, in GitHub's order. */
  readonly index: number;
  /** The `matrix` context. */
  readonly values: Readonly<Record<string, unknown>>;
}

/** A job's instances, or the value from which they are computed after the job's needs have finished. */
export type MatrixPlan =
  | { readonly kind: "static"; readonly instances: readonly MatrixInstance[] }
  | {
      readonly kind: "dynamic";
      readonly value: ValueTemplate;
      readonly allowEmpty: boolean;
      /** Set in a run that started before 0.7.0, which accepts a list in place of a value of the matrix. */
      readonly hasFirstRules?: true;
    }
  | { readonly kind: "dialect"; readonly value: unknown; evaluate(contexts: ContextValues): unknown };

/** Several instances of a job. */
export interface StrategyPlan {
  readonly matrix: MatrixPlan;
  /** The maximum number of concurrent instances. Unlimited by default. */
  readonly maxParallel?: number;
  /** Whether one failure ends the other instances. */
  readonly failFast: boolean;
}

/** A job that has steps, as opposed to a job that calls a Workflow. */
export interface StepsWork {
  readonly kind: "steps";
  /** Name of the Runtime that runs the steps. With expressions, each matrix instance may use a different Runtime. */
  readonly runsOn: Template;
  /** Set if the value is the `container` image, whose letters and digits identify a Runtime. */
  readonly isImage?: true;
  /** The `runs-on` of a job that also has a `container`. An isolated job runs the image in a Pod of this Runtime. */
  readonly host?: { readonly runsOn: Template; readonly image: Template };
  readonly isolation?: JobSpec["isolation"];
  readonly resources?: ResourcesPlan;
  readonly identity?: JobSpec["identity"];
  readonly steps: readonly StepPlan[];
}

/** A job that calls a reusable Workflow. */
export interface WorkflowWork {
  readonly kind: "workflow";
  /** The artifacts in `with`, by input. */
  readonly artifacts?: ReadonlyMap<string, ArtifactSource>;
  /** Name of the Workflow. */
  readonly workflow: string;
  readonly with: ReadonlyMap<string, Template>;
  /** The plan of the Workflow, if its definition is known. */
  readonly plan?: WorkflowPlan;
  /** Set if the Workflow contains a gate, at any depth. */
  readonly hasGate?: true;
}

/** A job that runs as a Batch. */
export interface BatchWork {
  readonly kind: "batch";
  readonly runsOn: Template;
  readonly run: string;
  /** False only in a run that started before 0.7.0, unless the workflow's default shell is bash. */
  readonly pipefail: boolean;
  readonly items?: Template;
  readonly itemsFrom?: ArtifactSource;
  readonly allowEmpty: boolean;
  readonly resources?: ResourcesPlan;
  /** The fields that are copied to the Batch. */
  readonly settings: Omit<JobBatch, "run" | "items" | "itemsFrom" | "allow-empty" | "artifacts"> &
    Pick<BatchSpec, "keepFiles" | "combine" | "isolation">;
}

export interface JobPlan {
  readonly id: string;
  /** Path of the job in the spec, for messages. */
  readonly path: string;
  /** Direct needs, as listed. */
  readonly needs: readonly string[];
  /** All jobs that it waits for, directly or indirectly. failure() in its `if` checks these jobs. */
  readonly ancestors: readonly string[];
  /** The ancestors whose work it reverses. Absent if the author has not specified them. */
  readonly undoes?: readonly string[];
  /** Defaults to success(). */
  readonly if?: Condition;
  readonly env: EnvPlan;
  /**
   * The keys of Secrets that the job reads with `valueFrom`. Every step masks them, because steps share their files.
   */
  readonly maskedKeys?: readonly { readonly name: string; readonly key: string }[];
  /** Declared outputs by name. A job that calls a Workflow declares none, and has the Workflow's outputs. */
  readonly outputs: ReadonlyMap<string, Template>;
  readonly timeoutMs?: number;
  /** Default false. */
  readonly continueOnError: Flag;
  readonly retry?: RetryPlan;
  readonly strategy?: StrategyPlan;
  readonly concurrency?: ConcurrencyPlan;
  /** By default, the job gets the workflow's source with its packages. */
  readonly source?: JobSpec["source"];
  readonly work: StepsWork | WorkflowWork | BatchWork;
  /** The keys of a GitHub job that are evaluated when the job or its steps run. */
  readonly github?: JobForm;
}

export type GithubPlan = Omit<WorkflowGithub, "workflow"> & { readonly workflow: WorkflowForm };

/** The files that the jobs of a workflow start with. */
export interface SourcePlan {
  readonly fetch?: FetchWork;
  readonly artifact?: ArtifactRef;
  /** The Git commit from which the artifact was uploaded. */
  readonly commit?: string;
  readonly install?: RunInstall;
}

/** A compiled workflow. Keep it as long as its source spec. */
export interface WorkflowPlan {
  /** Ids of all jobs, in topological order. */
  readonly order: readonly string[];
  /** In the same order. */
  readonly jobs: ReadonlyMap<string, JobPlan>;
  readonly env: EnvPlan;
  readonly inputs: ReadonlyMap<string, InputPlan>;
  readonly concurrency?: ConcurrencyPlan;
  readonly source?: SourcePlan | undefined;
  /** The display name of a run. */
  readonly runName?: Template;
  /** The default for a run's `spec.timeout`. */
  readonly timeout?: string | undefined;
  /** The default for a run's `spec.ttlSecondsAfterFinished`. */
  readonly ttlSecondsAfterFinished?: number | undefined;
  /** Declared outputs by name, evaluated with the `jobs` context. */
  readonly outputs: ReadonlyMap<string, Template>;
  readonly artifactOutputs?: ReadonlyMap<string, ArtifactReference>;
  /** Only set for a GitHub workflow. */
  readonly github?: GithubPlan;
  /** Set by a dialect that has different contexts. */
  runValues?(run: WorkflowRun, inputs: RunValues["inputs"]): RunValues;
}

/** The values that every expression in a WorkflowRun can use. */
export interface RunValues {
  readonly inputs: Readonly<Record<string, InputValue>>;
  readonly run: Readonly<Record<string, unknown>>;
  /** Not a context: expressions cannot read it. */
  readonly dialect?: Dialect;
}

export interface JobContainer {
  readonly runtime: string;
  readonly image: string;
}

export interface JobRejection {
  readonly reason: "EnvironmentNotAllowed" | "ExpressionFailed";
  readonly message: string;
}

/** The decisions that another workflow syntax, such as GitHub's, makes for the jobs of one run. */
export interface Dialect {
  /** Returns the event and the commit, for the status of the run. */
  trigger(): Trigger;
  /** Returns the ID by which expressions refer to a job. */
  idOf(job: string): string;
  /** The jobs that the run was started for, if it leaves out the other jobs. */
  readonly onlyJobs: readonly string[] | undefined;
  /** Returns why the run leaves out a job or matrix instance that is ready. */
  whyLeftOut(job: JobPlan, contexts: ContextValues): string | undefined;
  /** Returns why a job or matrix instance that is due must not start. */
  rejection(job: JobPlan, contexts: ContextValues): JobRejection | undefined;
  runtimeName(job: JobPlan, contexts: ContextValues): EvaluationResult;
  /** Returns the image of the job's container, and the Runtime that could run it in an isolated Pod. */
  container(job: JobPlan, contexts: () => ContextValues): JobContainer | undefined;
  limits(job: JobPlan, contexts: ContextValues): Omit<StrategyPlan, "matrix">;
  timeoutMs(job: JobPlan, contexts: () => ContextValues): number | undefined;
  /** Returns what a job passes to the Workflow that it calls. @throws Error if an expression fails */
  callArguments(job: JobPlan, contexts: ContextValues): { inputs: Record<string, InputValue>; caller: GithubCaller };
}

/** A compiled Action. */
export interface ActionPlan {
  readonly steps: readonly StepPlan[];
  readonly env: EnvPlan;
  readonly inputs: ReadonlyMap<string, InputPlan>;
  readonly outputs: ReadonlyMap<string, Template>;
}

export type Compiled<Plan> =
  | { readonly ok: true; readonly plan: Plan }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

/** The templates that jobs and steps refer to by name. */
export interface Templates {
  action(name: string): ActionSpec | undefined;
  workflow(name: string): WorkflowSpec | undefined;
}

/** The spec's location and what is known about its environment. */
export interface CompileOptions {
  /** Path of the spec, which is `spec` in an object. */
  readonly path: string;
  /**
   * Returns the language of a Runtime's scripts. If it is absent or returns undefined, expression placement is checked
   * only in scripts with a shell or a `#!` line, and again when the child Run is created.
   */
  readonly languageOf?: (runtime: string) => Language | undefined;
  /** The available Actions and Workflows. Defaults to none. */
  readonly templates?: Templates;
  /** The rules of a run that has started. Defaults to the current rules. */
  readonly rulesVersion?: number | undefined;
}

// Behaviour that every kind of work has is defined in its record, in jobs/ and steps/. These accessors are for callers
// that need only one kind.

/** Returns the work of a job that has steps. */
export const chainOf = ({ work }: Pick<JobPlan, "work">): StepsWork | undefined =>
  work.kind === "steps" ? work : undefined;

/** Returns the work of a job that calls a Workflow. */
export const callOf = ({ work }: Pick<JobPlan, "work">): WorkflowWork | undefined =>
  work.kind === "workflow" ? work : undefined;

/** Returns the work of a gate step. */
export const gateOf = ({ work }: Pick<StepPlan, "work">): GateWork | undefined =>
  work.kind === "gate" ? work : undefined;

/** Returns the work of the job that fetches the Git source. */
export function fetchOf(job: Pick<JobPlan, "work">): FetchWork | undefined {
  const work = stepsOf(job)[0]?.work;
  return work?.kind === "fetch" ? work : undefined;
}

/** Whether a job compares the source with the source of a reused run. */
export const isComparison = (job: Pick<JobPlan, "work">): boolean => stepsOf(job)[0]?.work.kind === "compare";

/** Whether kruntimes has added a job to the jobs that the author has written. */
export const isImplicitJob = (job: Pick<JobPlan, "work">): boolean => fetchOf(job) !== undefined || isComparison(job);

/** An empty script. */
export const noScript: ScriptWork = { kind: "run", run: { text: "", expressions: [] } };

/** Returns a step's script, or an empty script for other kinds of work. */
export const scriptOf = ({ work }: Pick<StepPlan, "work">): ScriptWork => (work.kind === "run" ? work : noScript);

/** Returns a job's steps. A job that calls a Workflow has none. */
export const stepsOf = (job: Pick<JobPlan, "work">): readonly StepPlan[] => chainOf(job)?.steps ?? [];

/** Returns the artifacts that a job reads or passes on, each with the part of the job that names it. */
export function artifactsUsedBy({ work }: Pick<JobPlan, "work">): [part: string, source: ArtifactSource][] {
  if (work.kind === "batch") return work.itemsFrom ? [["batch.itemsFrom", work.itemsFrom]] : [];
  if (work.kind === "workflow") return [...(work.artifacts ?? [])].map(([name, source]) => [`with "${name}"`, source]);
  return work.steps.flatMap(({ name, artifacts }) =>
    artifacts.map((source): [string, ArtifactSource] => [`step "${name}"`, source]),
  );
}

/** Whether a job contains a gate, in its steps or in the Workflow that it calls. */
export const hasGate = (job: Pick<JobPlan, "work">): boolean => callOf(job)?.hasGate ?? stepsOf(job).some(gateOf);

/** Returns a job's `runs-on` as written, which is the Runtime's name unless it contains an expression. */
export const runsOnOf = (job: Pick<JobPlan, "work">): string => chainOf(job)?.runsOn.text ?? "";

/** Whether a step only saves a cache, so that its job can succeed without it. */
export const isCacheSave = ({ work, continueOnError }: StepPlan): boolean =>
  work.kind === "builtIn" && work.task.phase === "post" && continueOnError === true;
