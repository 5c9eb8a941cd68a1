import { invalid } from "#api/validation/rule.ts";
import { parseCondition, requirementsOf } from "../expressions/partial.ts";
import { constantPath } from "../expressions/usage.ts";
import type { PlainStep } from "../plain/model.ts";
import { type FieldError, under } from "./field-error.ts";

const writesFalse = /([\w-]+)=false["']? *>> *"?\$\{?(?:KRUNTIME_OUTPUTS|GITHUB_OUTPUT)\b/g;

/**
 * A condition fails if it tests an output whose text is `false`. If a script writes that text literally, this reports
 * the failure before the run. Any other such output fails the condition when it is evaluated.
 */
export function falseOutputErrors(steps: readonly PlainStep[], path: string): FieldError[] {
  const outputs = new Set(
    steps.flatMap(({ name, run = "" }) =>
      run
        .split("\n")
        .filter((line) => line.length < 1000)
        .flatMap((line) =>
          [...line.matchAll(writesFalse)].map(([, key]) => `steps.${name}.outputs.${key}`.toLowerCase()),
        ),
    ),
  );
  if (outputs.size === 0) return [];

  return steps.flatMap((step) => {
    const tree = parseCondition(step.if);
    const tested = (tree ? requirementsOf(tree) : []).map((each) => constantPath(each)?.join(".") ?? "");
    return tested
      .filter((output) => outputs.has(output))
      .map((output) =>
        invalid(
          under(path, ...step.origin, "if"),
          `${output} can be the string "false", which could mean either the Boolean false or a value that is not empty`,
          `Write ${output} == 'true', or ${output} != ''.`,
        ),
      );
  });
}
