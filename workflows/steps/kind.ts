import type { StepSpec } from "#api/kinds/job.ts";
import type { Template } from "../expressions/compile.ts";
import type { StepScopes } from "../expressions/scopes.ts";
import type { FieldError } from "../field-error.ts";
import type { PlainStep } from "../plain/model.ts";
import type { StepPlan } from "../plan.ts";
import type { Language } from "../script/language.ts";
import type { Uses } from "../uses.ts";

/** The context in which the work of a step is compiled. */
export interface StepCompileContext {
  readonly scopes: Pick<StepScopes, "rest">;
  /** Path of the step. */
  readonly path: string;
  /** Language of the Runtime's scripts, as far as it is known. */
  readonly runtime: Language | undefined;
  readonly uses: Uses;
}

export interface CompiledWork<Work> {
  readonly work: Work;
  readonly errors: readonly FieldError[];
}

/** One kind of step: all that the language of workflows knows of it. */
export interface StepKind<Work> {
  /** Fields of a step that mean nothing here, and what to do instead. */
  readonly foreign: Readonly<Partial<Record<keyof StepSpec, string>>>;
  /** Its `type` for node field selectors. */
  readonly node: "Step" | "Gate";
  compile(spec: StepSpec & Pick<PlainStep, "task">, context: StepCompileContext): CompiledWork<Work>;
  /** All texts of it that may have expressions. */
  templates(work: Work): readonly Template[];
  /** Steps that it consists of: the status lists them below it. */
  steps(work: Work): readonly StepPlan[];
}
