import type { JobSpec } from "#api/kinds/job.ts";
import type { Work } from "#util/work.ts";
import type { KeyRules } from "../compile/field-error.ts";
import type { JobGraph } from "../compile/graph.ts";
import type { Sources } from "../compile/references.ts";
import type { Template } from "../expressions/compile.ts";
import type { JobScopes } from "../expressions/scopes.ts";
import type { InputPlan } from "../inputs/inputs.ts";
import type { PlainJob } from "../plain/model.ts";
import type { CompileOptions } from "../plan.ts";
import type { CompiledWork } from "../steps/kind.ts";
import type { Uses } from "../templates/uses.ts";

/** The workflow-level context in which jobs are compiled. */
export interface Workflow extends Required<Sources> {
  readonly jobs: Readonly<Record<string, PlainJob>>;
  readonly graph: JobGraph;
  /** Names of its inputs and of its variables. */
  readonly inputs: readonly string[];
  readonly variables: readonly string[];
  readonly declaredInputs: ReadonlyMap<string, InputPlan>;
  readonly uses: Uses;
  readonly compileOptions: CompileOptions;
}

/** The context in which the work of a job is compiled. */
export interface JobCompileContext {
  readonly id: string;
  /** Path of the job. */
  readonly path: string;
  readonly scopes: JobScopes;
  readonly workflow: Workflow;
}

/** The keys about which no kind decides. Every kind needs a rule for each other key, including a new one. */
type CommonKey =
  // These keys select the kind.
  | ("steps" | "uses" | "batch" | "github")
  // Every kind accepts these keys.
  | ("name" | "needs" | "undoes" | "if" | "strategy" | "concurrency" | "retry" | "continue-on-error")
  // workflows/plain/ rewrites or rejects these keys.
  | ("container" | "services" | "defaults" | "timeout-minutes")
  // api/unsupported/ rejects these keys.
  | ("snapshot" | "permissions" | "environment" | "secrets");

/** Everything that the workflow language knows about one kind of job. */
export interface JobKind<JobWork> {
  readonly keys: KeyRules<Exclude<keyof JobSpec, CommonKey>>;
  /** Whether the job inherits the workflow's variables. */
  readonly inheritsEnv: boolean;
  /** The outputs that every job of this kind has, instead of declared outputs. */
  readonly outputs?: readonly string[];
  compile(spec: PlainJob, context: JobCompileContext): Work<CompiledWork<JobWork>>;
  /** Returns the job's strings that may contain expressions, excluding its steps. */
  templates(work: JobWork): readonly Template[];
}
