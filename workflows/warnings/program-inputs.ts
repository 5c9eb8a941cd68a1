import { type FieldError, under } from "../compile/field-error.ts";
import type { Expression } from "../expressions/compile.ts";
import { located } from "../expressions/position.ts";
import { type CompileOptions, chainOf, scriptOf, stepsOf, type WorkflowPlan } from "../plan.ts";
import { programValues } from "../script/compile-script.ts";
import { languageOf } from "../script/language.ts";

const problem = {
  message: "this input names a program, so anyone who can set the input can run any program",
  advice: "Write the program's name in the script, or give the input the type choice and list the programs in options.",
};

/**
 * Warns about `sudo ${{ inputs.tool }}`. It is not an error, because the author may trust everyone who sets the input.
 */
export function programWarnings(
  plan: WorkflowPlan,
  { languageOf: runtime }: Pick<CompileOptions, "languageOf">,
): FieldError[] {
  // In a condition such as `inputs.os == 'mac' && 'brew' || 'apt'`, the input only selects a literal.
  const isFreeText = ({ references, source }: Expression): boolean =>
    !source.includes("&&") &&
    references.values().some(({ path }) => path[0] === "inputs" && plan.inputs.get(path[1] ?? "")?.type === "string");
  return [...plan.jobs.values()].flatMap((job) => {
    const runsOn = chainOf(job)?.runsOn;
    const runtimeLanguage = runsOn?.expressions.length === 0 ? runtime?.(runsOn.text) : undefined;
    return stepsOf(job).flatMap((step) => {
      const { run, shell } = scriptOf(step);
      if (!run.expressions.some(isFreeText)) return [];
      return programValues(run, shell ?? languageOf(run.text, runtimeLanguage ?? "bash"))
        .filter(isFreeText)
        .map(({ start }) => located(under(step.path, "run"), run.text, start, problem));
    });
  });
}
