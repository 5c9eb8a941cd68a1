import type { StepSpec } from "#api/kinds/job.ts";
import type { FieldError } from "../compile/field-error.ts";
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
}

export interface CompiledWork<Work> {
  readonly work: Work;
  readonly errors: readonly FieldError[];
}

/** Everything that the workflow language knows about one kind of step. */
export interface StepKind<Work> {
  /** The step fields that do not apply to this kind, with what to do instead. */
  readonly rejectedFields: Readonly<Partial<Record<keyof StepSpec, string>>>;
  /** Its `type` for node field selectors. */
  readonly node: "Step" | "Gate";
  compile(spec: StepSpec & Pick<PlainStep, "task">, context: StepCompileContext): CompiledWork<Work>;
  /** Returns the step's strings that may contain expressions. */
  templates(work: Work): readonly Template[];
  /** Returns the nested steps, which the status lists under this step. */
  steps(work: Work): readonly StepPlan[];
}
