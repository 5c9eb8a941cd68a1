import type { FieldError } from "#api/field-error.ts";
import type { WorkflowGithub } from "#api/kinds/github.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Condition, Template } from "./expressions/compile.ts";
import type { ValueTemplate } from "./expressions/value.ts";
import type { StepTask } from "./github/contract.ts";
import type { JobForm, WorkflowForm } from "./github/plan/forms.ts";
import type { ListedStep } from "./github/plan/job-steps.ts";
import type { InputPlan } from "./inputs.ts";
import type { ArtifactReference } from "./references.ts";
import type { Language } from "./script/language.ts";

/** Variables by name. */
export type EnvPlan = ReadonlyMap<string, Template>;

/** True or false, written down or still to be asked. */
export type Flag = boolean | Condition;

/** Repeats after a failure. */
export interface RetryPlan {
  /** Attempts in all. */
  readonly attempts: number;
  /** Milliseconds before the second attempt; doubles each time. */
  readonly backoffMs: number;
}

/** A group of runs and jobs of which one is in progress at a time. */
export interface ConcurrencyPlan {
  readonly group: Template;
  readonly cancelInProgress: Flag;
  /** Evaluates to `single` or `max`. */
  readonly queue?: Template;
}

/** Programs that `shell` can name. */
export type Shell = Exclude<Language, "other">;

/** A script, which becomes a child Run. */
export interface ScriptWork {
  readonly kind: "run";
  readonly run: Template;
  /** What reads the script; without it the Runtime's interpreter, or the program of a `#!` line. */
  readonly shell?: Shell;
  /** `working-directory`. */
  readonly directory?: Template;
}

/** A value that a Resume supplies. */
export interface GateOutput {
  readonly default?: string;
  readonly description?: string;
  /** The only values that it can have. */
  readonly options?: readonly string[];
}

/** A step that waits for a Resume. */
export interface GateWork {
  readonly kind: "gate";
  /** Milliseconds after which it resumes by itself; without it, it waits for ever. */
  readonly durationMs?: number;
  readonly message?: Template;
  readonly outputs: ReadonlyMap<string, GateOutput>;
}

/** A step that is the steps of an Action. */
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

/** A step of a job or an Action. In an Action its work is always a script, and it takes no artifacts. */
export interface StepPlan {
  readonly name: string;
  /** Position in its job or Action, from 0. */
  readonly index: number;
  /** Path of the step in the spec, for messages. */
  readonly path: string;
  /** Without it: success(). */
  readonly if?: Condition;
  readonly env: EnvPlan;
  /** As it is written, which is what its Run gets. */
  readonly timeout?: string;
  readonly timeoutMs?: number;
  /** Default false. */
  readonly continueOnError: Flag;
  readonly retry?: RetryPlan;
  readonly artifacts: readonly ArtifactReference[];
  readonly work: ScriptWork | GateWork | ActionWork | BuiltInWork | GithubWork;
}

/** One combination of the values of a matrix. */
export interface MatrixInstance {
  /** Key in `status.jobs`: `<job>.<index>`. Ids of jobs have no dot, and label values may have one. */
  readonly key: string;
  /** From 0, in GitHub's order. */
  readonly index: number;
  /** The context `matrix`. */
  readonly values: Readonly<Record<string, unknown>>;
}

/** The instances of a job, or the value that they follow from once the needs of the job have ended. */
export type MatrixPlan =
  | { readonly kind: "static"; readonly instances: readonly MatrixInstance[] }
  | { readonly kind: "dynamic"; readonly value: ValueTemplate }
  | { readonly kind: "github"; readonly value: unknown };

/** Several instances of a job. */
export interface StrategyPlan {
  readonly matrix: MatrixPlan;
  /** Instances at a time; without it as many as there are. */
  readonly maxParallel?: number;
  /** Whether one failure ends the others. */
  readonly failFast: boolean;
}

/** A job that has steps, as opposed to a job that calls a Workflow. */
export interface StepsWork {
  readonly kind: "steps";
  /** Name of the Runtime that runs the steps; with expressions each instance of a matrix may have another one. */
  readonly runsOn: Template;
  /** It is the image of `container`, which names a Runtime by its letters and digits. */
  readonly isImage?: true;
  readonly steps: readonly StepPlan[];
}

/** A job that is a reusable Workflow. */
export interface WorkflowWork {
  readonly kind: "workflow";
  /** Name of the Workflow. */
  readonly workflow: string;
  readonly with: ReadonlyMap<string, Template>;
  /** The inputs that the Workflow declares. Only set for a GitHub job. */
  readonly inputs?: ReadonlyMap<string, InputPlan>;
}

export interface JobPlan {
  readonly id: string;
  /** Path of the job in the spec, for messages. */
  readonly path: string;
  /** Direct needs, as listed. */
  readonly needs: readonly string[];
  /** All jobs that it waits for, directly and by others: failure() of its `if` asks for them. */
  readonly ancestors: readonly string[];
  /** Jobs that name it in their needs. */
  readonly dependents: readonly string[];
  /** Without it: success(). */
  readonly if?: Condition;
  readonly env: EnvPlan;
  /** Declared outputs by name. A job that is a Workflow declares none: it has those of the Workflow. */
  readonly outputs: ReadonlyMap<string, Template>;
  readonly timeoutMs?: number;
  /** Default false. */
  readonly continueOnError: Flag;
  readonly retry?: RetryPlan;
  readonly strategy?: StrategyPlan;
  readonly concurrency?: ConcurrencyPlan;
  readonly work: StepsWork | WorkflowWork;
  /** The keys of a GitHub job that are evaluated when the job or its steps run. */
  readonly github?: JobForm;
}

export type GithubPlan = Omit<WorkflowGithub, "workflow"> & { readonly workflow: WorkflowForm };

/** A workflow that compiled: plain data and parsed expressions. Keep it as long as the spec that it came from. */
export interface WorkflowPlan {
  /** Ids of all jobs, each after the ones it needs. */
  readonly order: readonly string[];
  /** In the same order. */
  readonly jobs: ReadonlyMap<string, JobPlan>;
  readonly env: EnvPlan;
  readonly inputs: ReadonlyMap<string, InputPlan>;
  readonly concurrency?: ConcurrencyPlan;
  /** What a run is shown as. */
  readonly runName?: Template;
  /** Declared outputs by name, over `jobs`. */
  readonly outputs: ReadonlyMap<string, Template>;
  /** Only set for a GitHub workflow. */
  readonly github?: GithubPlan;
}

/** An Action that compiled. */
export interface ActionPlan {
  readonly steps: readonly StepPlan[];
  readonly env: EnvPlan;
  readonly inputs: ReadonlyMap<string, InputPlan>;
  readonly outputs: ReadonlyMap<string, Template>;
}

export type Compiled<Plan> =
  | { readonly ok: true; readonly plan: Plan }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

/** What jobs and steps use by name. */
export interface Templates {
  action(name: string): ActionSpec | undefined;
  workflow(name: string): WorkflowSpec | undefined;
}

/** Where the spec stands and what is known of its surroundings. */
export interface Where {
  /** Path of the spec: `spec` in an object. */
  readonly path: string;
  /**
   * The language of the scripts of a Runtime. Without it, or where it answers nothing, the places of expressions are only checked in
   * scripts with a shell or a `#!` line, and again when the child Run is made.
   */
  readonly languageOf?: (runtime: string) => Language | undefined;
  /** The Actions and Workflows that there are; default none. */
  readonly templates?: Templates;
}

// What every kind of work has an answer to stands in its record, in jobs/ and steps/. These are for who wants one kind only.

/** Returns the work of a job that has steps. */
export const chainOf = ({ work }: Pick<JobPlan, "work">): StepsWork | undefined =>
  work.kind === "steps" ? work : undefined;

/** The work of a job that is a Workflow. */
export const callOf = ({ work }: Pick<JobPlan, "work">): WorkflowWork | undefined =>
  work.kind === "workflow" ? work : undefined;

/** The work of a step that uses an Action. */
export const actionOf = ({ work }: Pick<StepPlan, "work">): ActionWork | undefined =>
  work.kind === "action" ? work : undefined;

/** The work of a step that is a gate. */
export const gateOf = ({ work }: Pick<StepPlan, "work">): GateWork | undefined =>
  work.kind === "gate" ? work : undefined;

/** A script without a line. */
export const noScript: ScriptWork = { kind: "run", run: { text: "", expressions: [] } };

/** The script of a step; empty for other work. */
export const scriptOf = ({ work }: Pick<StepPlan, "work">): ScriptWork => (work.kind === "run" ? work : noScript);

/** The steps of a job; none of a job that is a Workflow. */
export const stepsOf = (job: Pick<JobPlan, "work">): readonly StepPlan[] => chainOf(job)?.steps ?? [];

/** `runs-on` of a job as it is written; the name of the Runtime where it has no expression. */
export const runsOnOf = (job: Pick<JobPlan, "work">): string => chainOf(job)?.runsOn.text ?? "";
