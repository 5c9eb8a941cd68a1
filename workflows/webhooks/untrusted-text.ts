/**
 * A path with `..` and a Node.js option such as `--require` are ordinary values when an author or a user writes them.
 * They are rejected only if the sender of a webhook chose them. The gateway knows which text is the sender's, so it
 * lists the affected inputs in the run.
 */

import type { EnvVar } from "#api/kinds/run-inputs.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { deniedNodeOptionsVariable } from "#api/runs/environment.ts";
import { stringsInJson } from "#util/json.ts";
import { codeOptionsIn, maxDeniedOptions, plainOptions } from "#util/node-options.ts";
import type { InputValue } from "../inputs/inputs.ts";
import type { SenderPart } from "./sender-text.ts";
import type { WebhookPlan } from "./trigger.ts";

const countRisks = (text: string): number => (text.match(/\.\./g)?.length ?? 0) + codeOptionsIn(text).length;

/** Returns the names of the inputs to which the sender has added `..` or an option that runs code. */
export function untrustedInputs(
  plan: WebhookPlan,
  inputs: Readonly<Record<string, InputValue>>,
  sent: readonly SenderPart[],
): string[] {
  return [...plan.inputs].flatMap(([name, template]) => {
    const value = inputs[name];
    const declared = plan.declared.get(name);
    if (typeof value !== "string" || declared?.type === "choice" || value === declared?.default) return [];
    if (sent.some(({ input, text }) => input === name && countRisks(text) > 0)) return [name];

    // Harmless parts can combine, as in `.${{ body.suffix }}`.
    const ownRisks = countRisks(template.text);
    return [value, ...stringsInJson(value)].some((text) => countRisks(text) > ownRisks) ? [name] : [];
  });
}

/** Returns the values of a top-level run's untrusted inputs, and the strings in those that are JSON. */
export function untrustedText({ metadata, spec }: Pick<WorkflowRun, "metadata" | "spec">): string[] {
  const names = metadata.annotations?.[annotations.untrustedInputs]?.split(",") ?? [];
  return [...new Set(names)]
    .map((name) => spec.inputs?.[name])
    .flatMap((value) => (typeof value === "string" ? [value, ...stringsInJson(value)] : []));
}

/**
 * Returns the variable that keeps a step from exporting the sender's options in `NODE_OPTIONS`, if there are any.
 *
 * @param written returns the step's script and the other strings that the author wrote
 */
export function deniedNodeOptions(untrusted: readonly string[], written: () => readonly string[]): EnvVar[] {
  const sent = new Set(untrusted.flatMap((text) => codeOptionsIn(text.replaceAll("\0", ""))));
  if (sent.size === 0) return [];

  const literalOptions = plainOptions(written().join(" "));
  const options = [...sent].filter((option) => !literalOptions.includes(option));
  // Truncating the list would let a sender hide an option behind many others.
  const denied = options.length > maxDeniedOptions ? new Set(options.map(withoutArgument)) : options;
  const value = [...denied].join("\n").toWellFormed();
  return value === "" ? [] : [{ name: deniedNodeOptionsVariable, value }];
}

const withoutArgument = (option: string): string => option.replace(/(^--inspect|[= ]).*/, "$1");
