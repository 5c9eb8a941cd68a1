import type { ActionInput } from "./action-definition.ts";
import { mapValues, memberOf, type Text } from "./text.ts";
import { evaluateText, type TracingScope } from "./trace.ts";

type Declared = Readonly<Record<string, ActionInput>>;
type Given = Readonly<Record<string, Text>>;

/** Adds the action's defaults to a step's `with`. As on GitHub, `required` is not enforced, and undeclared inputs are passed on. */
export function inputsOf(declared: Declared, given: Given, scope: TracingScope): Record<string, Text> {
  const undeclared = Object.entries(given).filter(([name]) => memberOf(declared, name) === undefined);
  return {
    ...mapValues(declared, (input, name) => memberOf(given, name) ?? evaluateText(input.default, scope)),
    ...Object.fromEntries(undeclared),
  };
}

export function inputWarnings(declared: Declared, given: Given): string[] {
  return Object.keys(given).flatMap((name) => {
    const input = memberOf(declared, name);
    if (input === undefined) return [`The action does not declare the input "${name}".`];
    return input.deprecationMessage ? [`The input "${name}" is deprecated: ${input.deprecationMessage}`] : [];
  });
}
