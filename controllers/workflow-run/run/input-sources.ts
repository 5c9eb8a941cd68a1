import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import { givenInputs } from "#workflows/inputs/run-inputs.ts";
import { multilineSenderText } from "#workflows/webhooks/sender-text.ts";
import type { RunContext } from "./context.ts";

/** Returns the values from which a run's inputs may have been built: its callers' inputs, and a webhook's text. */
export function inputSources({ run, parent, root }: RunContext): ContextValues[] {
  const callers = [parent, root].filter((caller) => caller !== undefined);
  return [...callers.map(givenInputs), multilineSenderText(root ?? run)].map((inputs) => ({ inputs }));
}
