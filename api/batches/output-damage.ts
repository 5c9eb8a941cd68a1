/** Detects results whose data was truncated, masked or decoded with losses. */
import type { ItemResult } from "../gateway/batches.ts";
import { maxItemOutputBytes } from "./limits.ts";

/** Returns how the data that an item produced differs from its stored result, if it does. */
export function outputDamage({ truncated, invalidUtf8, masked = [] }: ItemResult): string | undefined {
  if (truncated)
    return `was cut off at ${maxItemOutputBytes / 1024} KiB; write large results to a file, and logs to standard error`;
  if (masked.includes("value") || masked.includes("stdout"))
    return "contained the value of a Secret, which was replaced with ***; keep values that are not secret in a ConfigMap, and print logs to standard error";
  return invalidUtf8
    ? "is not UTF-8, so some bytes were replaced; encode binary output with base64, and print logs to standard error"
    : undefined;
}

/** Adds an error to a result whose data was changed. Beside a return value, standard output is only a log. */
export function withOutputError(result: ItemResult): ItemResult {
  const hasExactValue = (result.value ?? null) !== null && !result.masked?.includes("value");
  const damage = result.error !== undefined || hasExactValue ? undefined : outputDamage(result);
  if (damage === undefined) return result;

  const reason = result.truncated ? "OutputsTooLarge" : "OutputsInvalid";
  return { ...result, error: { reason, message: `the output ${damage}` } };
}
