import type { StepSpec } from "#api/kinds/job.ts";
import type { FieldError, KeyRules } from "../compile/field-error.ts";
import type { Template } from "../expressions/compile.ts";
import type { StepScopes } from "../expressions/scopes.ts";
import type { PlainStep } from "../plain/model.ts";
import type { StepPlan } from "../plan.ts";
import type { Language } from "../script/language.ts";
import type { Uses } from "../templates/uses.ts";

/** The context in which the work of a step is compiled. */
export interface StepCompileContext {
  readonly scopes: Pick<StepScopes, "rest">;
  /** Path of the step. */
  readonly path: string;
  /** Language of the Runtime's scripts, if known. */
  readonly runtime: Language | undefined;
  readonly uses: Uses;
  readonly rulesVersion?: number | undefined;
}

export interface CompiledWork<Work> {
  readonly work: Work;
  readonly errors: readonly FieldError[];
}

/** The keys about which no kind decides. Every kind needs a rule for each other key, including a new one. */
type CommonKey =
  // These keys select the kind.
  | ("run" | "uses" | "suspend" | "github")
  // Every kind accepts these keys.
  | ("id" | "name" | "if")
  // workflows/plain/ rewrites this key.
  | "timeout-minutes";

/** Everything that the workflow language knows about one kind of step. */
export interface StepKind<Work> {
  readonly keys: KeyRules<Exclude<keyof StepSpec, CommonKey>>;
  /** Its `type` for node field selectors. */
  readonly node: "Step" | "Gate";
  compile(spec: StepSpec & Pick<PlainStep, "task">, context: StepCompileContext): CompiledWork<Work>;
  /** Returns the step's strings that may contain expressions. */
  templates(work: Work): readonly Template[];
  /** Returns the nested steps, which the status lists under this step. */
  steps(work: Work): readonly StepPlan[];
}
