/** Reads parsed files whose shape is unknown. */
import { errorMessage } from "#util/error-message.ts";
import { InstallFailedError } from "./errors.ts";

export function parse(file: string, text: string, parser: (text: string) => unknown): unknown {
  try {
    return parser(text);
  } catch (cause) {
    throw new InstallFailedError(`${file} is not valid: ${errorMessage(cause).slice(0, 500)}`, { cause });
  }
}

/** Returns the value at a path of keys, or undefined if there is none. */
export function at(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce(
    (parent, key) =>
      typeof parent === "object" && parent !== null && Object.hasOwn(parent, key)
        ? Reflect.get(parent, key)
        : undefined,
    value,
  );
}

export const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

export const stringsOf = (value: unknown): string[] => listOf(value).filter((one) => typeof one === "string");
