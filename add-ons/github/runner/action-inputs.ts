import type { ActionInput } from "./action-definition.ts";
import { mapValues, memberOf, type Text } from "./text.ts";
import { evaluateText, type TracingScope } from "./trace.ts";

type DeclaredInputs = Readonly<Record<string, ActionInput>>;
type ProvidedInputs = Readonly<Record<string, Text>>;

/**
 * Adds the action's defaults to a step's `with`. As on GitHub, `required` is not enforced, and undeclared inputs are
 * passed on.
 */
export function inputsOf(
  declared: DeclaredInputs,
  providedInputs: ProvidedInputs,
  scope: TracingScope,
): Record<string, Text> {
  const undeclared = Object.entries(providedInputs).filter(([name]) => memberOf(declared, name) === undefined);
  return {
    ...mapValues(declared, (input, name) => memberOf(providedInputs, name) ?? evaluateText(input.default, scope)),
    ...Object.fromEntries(undeclared),
  };
}

export function inputWarnings(declared: DeclaredInputs, providedInputs: ProvidedInputs): string[] {
  return Object.keys(providedInputs).flatMap((name) => {
    const input = memberOf(declared, name);
    if (input === undefined) return [`The action does not declare the input "${name}".`];
    return input.deprecationMessage ? [`The input "${name}" is deprecated: ${input.deprecationMessage}`] : [];
  });
}
