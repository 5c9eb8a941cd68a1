import { completionsOf, controllingBatch, itemPlaceholder, linesOf } from "../batches/children.ts";
import { itemInCode } from "../batches/item-in-code.ts";
import { isJson } from "../batches/item-text.ts";
import { maxInlineItemsBytes, maxItemBytes } from "../batches/limits.ts";
import type { Batch } from "../kinds/batch.ts";
import type { Run } from "../kinds/run.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import { checkDuration } from "./duration.ts";
import { forbidden, invalid, type Rule, tooLong } from "./rule.ts";

/** Returns a Run with the program of a Batch, so that the rules for Runs can check it. */
export function batchAsRun({ metadata, spec }: Batch): Run {
  const { args, entrypoint, handler, ...shared } = spec;
  const task = { ...(args && { args }), ...(entrypoint && { entrypoint }) };
  return { metadata, spec: { ...shared, mode: handler === undefined ? { task } : { function: { handler } } } };
}

/** Converts an error in {@link batchAsRun} to an error in the Batch. */
export const inBatch = (error: FieldError): FieldError => ({
  ...error,
  path: error.path.replace(/^spec\.mode\.(task|function)\./, "spec."),
});

export const batchRules: readonly Rule<Batch>[] = [
  ({ spec }) => checkDuration("spec.itemTimeout", spec.itemTimeout),
  inlineItems,
  commandCode,
];

/** With a source, `args` is not a command. */
function commandCode({ spec: { source, args = [] } }: Batch): FieldError[] {
  const problem = itemInCode(args, (code) => (code.includes(itemPlaceholder) ? itemPlaceholder : undefined));
  return source === undefined && problem !== undefined ? [invalid("spec.args", problem.message, problem.advice)] : [];
}

function inlineItems({ spec }: Batch): FieldError[] {
  const { inline, format } = spec.items ?? {};
  if (inline === undefined) return [];

  const path = "spec.items.inline";
  const bytes = (text: string) => new TextEncoder().encode(text).length;
  if (bytes(inline) > maxInlineItemsBytes) {
    const message = `the items have ${bytes(inline)} bytes, which exceeds the limit of ${maxInlineItemsBytes}`;
    return [tooLong(path, message, "Use krt map or an SDK, which upload a longer list.")];
  }

  const lines = linesOf(inline);
  if (completionsOf(spec) !== lines.length) {
    const message = `completions is ${spec.completions}, but items.inline has ${lines.length} lines`;
    return [invalid("spec.completions", message, "Remove completions.")];
  }

  for (const [at, line] of lines.entries()) {
    if (line.length > maxItemBytes / 3 && bytes(line) > maxItemBytes) {
      return [
        tooLong(path, `line ${at + 1} is longer than ${maxItemBytes} bytes`, "Pass a file name or a URL instead."),
      ];
    }

    if (format === "JSON" && !isJson(line)) {
      return [invalid(path, `line ${at + 1} is not valid JSON`, "Write one JSON value on each line.")];
    }
  }

  return [];
}

export const runChunk: Rule<Run> = (run) =>
  run.spec.mode?.task?.chunk === undefined || controllingBatch(run) !== undefined
    ? []
    : [forbidden("spec.mode.task.chunk", "only the Runs of a Batch can have a chunk", "Create a Batch instead.")];
