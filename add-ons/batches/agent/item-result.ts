/** Turns what a worker printed for an item into the line that is stored for it. */

import { isUtf8 } from "node:buffer";
import { maxItemOutputBytes } from "#api/batches/limits.ts";
import { withOutputError } from "#api/batches/output-damage.ts";
import type { ItemResult } from "#api/gateway/batches.ts";
import { explainExitCode } from "#api/logs/exit-message.ts";
import { type TextMask, textMask } from "#runtime/logs/text-mask.ts";
import { JsonDepthError, jsonProblem, parseJson } from "#util/json.ts";
import { clip, maxMessageLength } from "#util/text.ts";
import type { Item } from "./item-list.ts";
import type { ItemOutput } from "./item-stream.ts";

/** How one attempt of an item ended. */
export interface ItemEnd extends Pick<ItemResult, "exitCode" | "outputs" | "error" | "input" | "files"> {
  /** The return value of a handler as JSON. It is stored as written, because parsing would round large integers. */
  readonly json?: string;
  readonly stdout?: ItemOutput;
  readonly stderr?: ItemOutput;
  /** Lines from the agent, which follow the item's standard error. */
  readonly notices?: readonly string[];
  /** Why files of a failed item are missing. It follows the message of the error. */
  readonly omission?: string;
}

export interface Secrets {
  readonly secrets: readonly string[];
  readonly mask: TextMask;
}

type MaskedField = NonNullable<ItemResult["masked"]>[number];

const maxQuotedItem = 256;
const maxOmissionLength = 512;

const isAscii = (bytes: string): boolean => !/[\x80-\xff]/.test(bytes);
const decoded = (bytes: string): string => (isAscii(bytes) ? bytes : Buffer.from(bytes, "latin1").toString());

/** Truncated output is not checked, because the cut can be in the middle of a character. */
const hasInvalidUtf8 = (printed: ItemOutput | undefined): boolean =>
  printed !== undefined &&
  printed.tail === undefined &&
  !isAscii(printed.bytes) &&
  !isUtf8(Buffer.from(printed.bytes, "latin1"));

export const failure = (reason: NonNullable<ItemEnd["error"]>["reason"], message: string): ItemEnd => ({
  error: { reason, message },
});

/** Interprets the note of an item, after its index. Returns undefined if the worker cannot have written it. */
export function endOf(note: string): ItemEnd | undefined {
  if (note === "l") return failure("OutputsTooLarge", `the return value is larger than ${maxItemOutputBytes} bytes`);
  if (/^x\d{1,3}o?$/.test(note)) {
    const exitCode = Number.parseInt(note.slice(1), 10);
    const message = [`exit code ${exitCode}`, explainExitCode(exitCode)].filter(Boolean).join(": ");
    return exitCode === 0 ? { exitCode } : { exitCode, ...failure("ExitNonZero", message) };
  }

  try {
    const json = decoded(note.slice(1));
    const value = parseJson(json);
    if (note.startsWith("v")) return { json };
    return note.startsWith("e") && typeof value === "string" ? failure("HandlerFailed", value) : undefined;
  } catch (error) {
    // A client that cannot parse one value would lose the whole page of results.
    return error instanceof JsonDepthError
      ? failure("HandlerFailed", `the return value ${jsonProblem(error)}`)
      : undefined;
  }
}

const gapNotice = `\n[the middle of the output was left out, because it exceeded ${maxItemOutputBytes / 1024} KiB]\n`;

/** A cut may leave a part of a Secret, which cannot be recognized. Escaping makes a value up to six times as long. */
const unsafeLength = (secrets: readonly string[]): number => 6 * Math.max(0, ...secrets.map(({ length }) => length));

/** Decodes and masks the beginning of the output. */
function headOf(printed: ItemOutput | undefined, { secrets, mask }: Secrets): string {
  if (printed === undefined || printed.bytes === "") return "";

  const text = mask(decoded(printed.bytes));
  return printed.tail === undefined ? text : text.slice(0, Math.max(0, text.length - unsafeLength(secrets)));
}

/** Decodes and masks output. Of output that exceeded its limit, it returns both ends. */
export function textOf(printed: ItemOutput | undefined, masking: Secrets): string {
  if (printed?.tail === undefined) return headOf(printed, masking);

  const { bytes, tail } = printed;
  const head = headOf({ bytes: bytes.slice(0, -tail.length - gapNotice.length), tail }, masking);
  // Secrets are masked line by line, so the start of a line is a safe place to cut.
  const lineStart = tail.trimEnd().indexOf("\n") + 1;
  const end = masking.mask(decoded(tail.slice(lineStart)));
  return head + gapNotice + (lineStart > 0 ? end : end.slice(unsafeLength(masking.secrets)));
}

const jsonString = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** Masking encodes the text as UTF-8, which replaces lone surrogates even if it finds no Secret. */
const isUnchanged = (text: string, maskedText: string): boolean =>
  maskedText === text || maskedText === text.toWellFormed();

/** Fails an item whose return value or outputs contain a Secret, because masking would change its result. */
export function withoutSecrets(end: ItemEnd, { secrets, mask }: Secrets): ItemEnd {
  if (secrets.length === 0 || end.error !== undefined) return end;

  const { json, outputs, ...rest } = end;
  const strings: string[] = json?.match(jsonString)?.map((string) => JSON.parse(string)) ?? [];
  const texts = [...strings, ...Object.entries(outputs ?? {}).flat()];
  if (texts.every((text) => isUnchanged(text, mask(text)))) return end;

  const subject = json === undefined ? "an output" : "the return value";
  const message = `${subject} contains the value of a Secret; keep values that are not secret in a ConfigMap`;
  return { ...rest, ...failure("OutputsInvalid", message) };
}

export function resultLine({ index, line }: Item, end: ItemEnd, attempts: number, masking: Secrets): string {
  const masked = new Set<MaskedField>();
  const maskIn =
    (field: MaskedField, mask = masking.mask) =>
    (text: string) => {
      const maskedText = mask(text);
      if (isUnchanged(text, maskedText)) return text;

      masked.add(field);
      return maskedText;
    };

  const { secrets } = masking;
  // A failed item may have been terminated while it printed a Secret.
  const outputMask = end.error === undefined ? masking.mask : textMask(secrets, { mayBeCutOff: true });
  const { input, exitCode, outputs, files, error, json } = end;
  const maskString = (string: string) => JSON.stringify(maskIn("value")(JSON.parse(string)));
  const value = secrets.length === 0 ? json : json?.replace(jsonString, maskString);
  // The standard output of a successful item is data, so nothing is inserted into it.
  const stdout = (error ? textOf : headOf)(end.stdout, { secrets, mask: maskIn("stdout", outputMask) });
  const stderr = textOf(end.stderr, { secrets, mask: maskIn("stderr", outputMask) });
  const notices = end.notices?.map((notice) => `${maskIn("stderr")(notice)}\n`).join("");
  const omission = end.omission === undefined ? "" : `; ${clip(maskIn("error")(end.omission), maxOmissionLength)}`;
  const fields = JSON.stringify({
    index,
    input,
    exitCode,
    outputs: outputs && Object.fromEntries(Object.entries(outputs).map((entry) => entry.map(maskIn("outputs")))),
    stdout: stdout || undefined,
    stderr: (notices ? stderr.replace(/[^\n]$/, "$&\n") + notices : stderr) || undefined,
    truncated: end.stdout?.tail !== undefined || undefined,
    invalidUtf8: hasInvalidUtf8(end.stdout) || undefined,
    files: error ? undefined : files,
    attempts: attempts > 1 ? attempts : undefined,
    error: error && {
      reason: error.reason,
      message: clip(maskIn("error")(error.message), maxMessageLength - omission.length) + omission,
      item: clip(line, maxQuotedItem),
      // Clients and agents take the result's own `files` for successful work.
      files,
    },
    masked: masked.size > 0 ? [...masked] : undefined,
  });
  return value === undefined ? fields : `${fields.slice(0, -1)},"value":${value}}`;
}

/** Fails an item whose standard output cannot be stored exactly, unless the item has returned a value. */
export function withExactOutput(item: Item, end: ItemEnd, masking: Secrets): ItemEnd {
  if (end.error !== undefined) return end;

  const { error } = withOutputError(JSON.parse(resultLine(item, end, 1, masking)));
  return error === undefined ? end : { ...end, error };
}
