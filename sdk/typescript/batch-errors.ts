/** Groups the errors of a Batch's failed items by cause. krt and the console show the same groups. */

import type { ItemResult } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { findErrors, looksLikeError } from "#api/logs/error-finder.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { resultPages } from "./batches/results.ts";
import type { ClientContext } from "./context.ts";
import { distinguishingLine, type InstanceError, instanceError, makeError, sameErrorAs } from "./error-pattern.ts";
import { cut } from "./text.ts";

const maxGroups = 20;
/** More causes are counted than reported, so that a frequent cause is found even after many rare ones. */
const maxCountedGroups = 500;
const maxExamples = 3;
const maxMessageLength = 500;
const maxOutputLength = 4096;
const maxReadItems = 10_000;

/** One failed item. Its strings come from user code, so escape them for a terminal. */
export interface ErrorExample {
  readonly index: number;
  /** The start of the item. */
  readonly item: string;
  /** The error in one line. For a command, it includes the command's final message. */
  readonly message: string;
  /** The end of the item's standard error. */
  readonly stderr: string;
  /** The end of the item's standard output. */
  readonly stdout: string;
  /** The number of files that the item left, if there are any. */
  readonly files?: number;
}

export interface ErrorGroup {
  readonly reason: string;
  /** The message of the first example. */
  readonly message: string;
  readonly count: number;
  readonly examples: ErrorExample[];
}

export interface BatchErrors {
  /** The most frequent causes, largest first. */
  readonly groups: ErrorGroup[];
  /** The number of failed items that are in no group, because their cause is rare or their result was not read. */
  readonly others: number;
}

/** The lines that explain why a command has failed. "exit code 1" is not a cause. */
function causesOf({ error, stdout = "", stderr = "" }: ItemResult): { errors: string[]; lastOutput?: string } {
  if (error?.reason !== "ExitNonZero") return { errors: [] };

  const [last] = findErrors("stderr", tailOf(stderr)).finalMessages;
  const output = findErrors("stdout", tailOf(stdout));
  const [end] = output.finalMessages;
  const printed = output.likelyErrors.at(-1) ?? (makeError.test(last?.text ?? "") ? end : undefined);
  const errors = [printed, last].flatMap((cause) => cause?.text ?? []);
  // After an error, the end of standard output usually holds data, or shows how far the program got.
  return end === undefined || printed || looksLikeError(last?.text ?? "")
    ? { errors }
    : { errors, lastOutput: end.text };
}

const withCauses = (causes: readonly string[], { error }: ItemResult): string =>
  causes.length === 0 ? (error?.message ?? "") : `${causes.join(" … ")} (${error?.message})`;

/** Returns the error of a failed item. For a command, it includes the command's final message. */
export function itemErrorMessage(result: ItemResult, { errors, lastOutput } = causesOf(result)): string {
  return withCauses(lastOutput === undefined ? errors : [lastOutput, ...errors], result);
}

/** A slice would keep the whole output in memory, and a clone does not. */
const tailOf = (output = ""): string => structuredClone(output.slice(-maxOutputLength));
const oneLine = (text: string): string => cut(text.replace(/\s+/g, " "), maxMessageLength);

/** A long item is truncated, so it may not be valid JSON. */
const fieldsOf = (item: string): unknown =>
  tryOrUndefined(() => JSON.parse(item)) ?? Array.from(item.matchAll(/: *"?([^",{}[\]]+)/g), ([, value]) => value);

interface CountedGroup extends ErrorGroup {
  count: number;
  /** The reason, and the exit code if there is one. */
  readonly scope: string;
  readonly error: InstanceError;
  matches(error: InstanceError): boolean;
}

/** Its memory use does not depend on the number of items. */
export class ErrorGrouper {
  readonly #groups: CountedGroup[] = [];
  #count = 0;

  /** Ignores a result that has no error. */
  add(result: ItemResult): void {
    if (result.error === undefined) return;

    this.#count++;
    const { index } = result;
    const { reason, item = "", files } = result.error;
    const [stdout, stderr] = [tailOf(result.stdout), tailOf(result.stderr)];
    const causes = causesOf(result);
    const text = structuredClone(withCauses(causes.errors, result).trim().slice(0, maxOutputLength));
    const message = oneLine(itemErrorMessage(result, causes).trim().slice(0, maxOutputLength));

    const hasExited = reason === "ExitNonZero";
    const scope = hasExited ? result.error.message : reason;
    // Lines of output are compared without their counts, so that progress does not split a group.
    const output = hasExited ? `${stderr}\n${causes.lastOutput ?? ""}` : "";
    const error = instanceError(text, output, { item, fields: fieldsOf(item), index });
    let group = this.#groups.find((each) => each.scope === scope && each.matches(error));
    if (group === undefined && this.#groups.length < maxCountedGroups) {
      group = { reason, message, count: 0, examples: [], scope, error, matches: sameErrorAs(error) };
      this.#groups.push(group);
    }

    if (group === undefined || ++group.count > maxExamples) return;

    group.examples.push({ index, item, message, stderr, stdout, ...(files && { files: files.length }) });
  }

  /** @param failed the number of failed items, if only some of them were added */
  summary(failed = 0): BatchErrors {
    const largest = this.#groups.toSorted((a, b) => b.count - a.count).slice(0, maxGroups);
    const errors = largest.map(({ error }) => error);
    const groups = largest.map(({ reason, message, count, examples, error }) => {
      const earlier = distinguishingLine(error, errors);
      return { reason, message: earlier === undefined ? message : `${oneLine(earlier)} … ${message}`, count, examples };
    });
    return { groups, others: groups.reduce((rest, { count }) => rest - count, Math.max(failed, this.#count)) };
  }
}

/**
 * Groups the items that have failed so far. It stops after 10,000 items or when the signal aborts, and counts the rest
 * as `others`.
 *
 * @throws StatusError if the results cannot be read, for example because the Runtime has no artifact store
 */
export async function readBatchErrors(
  batch: Batch,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<BatchErrors> {
  const grouper = new ErrorGrouper();
  const failed = batch.status?.failed ?? 0;
  let remaining = Math.min(failed, maxReadItems);
  try {
    for await (const page of failed > 0 ? resultPages(batch, { failed: true, follow: false, signal }, context) : []) {
      for (const line of page) if (remaining-- > 0) grouper.add(JSON.parse(line) as ItemResult);
      if (remaining <= 0) break;
    }
  } catch (error) {
    if (!signal?.aborted) throw error;
  }

  return grouper.summary(failed);
}
