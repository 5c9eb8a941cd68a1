/** Durations in the options of the SDK, which are in seconds. */
import { maxDurationMs } from "#util/duration.ts";

type Durations<Name extends string> = { readonly [K in `${Name}Seconds`]?: number | undefined };

/**
 * Reads the option `NAMESeconds` in milliseconds.
 *
 * @throws RangeError if the seconds are negative, not a number, or more than a year
 */
export function millisecondsOf<Name extends string>(options: Durations<NoInfer<Name>>, name: Name): number | undefined {
  const seconds = options[`${name}Seconds`];
  if (seconds === undefined) return undefined;

  // Without rounding, 4.03 seconds would be slightly more than 4030 ms.
  if (typeof seconds === "number" && seconds >= 0 && seconds * 1000 <= maxDurationMs)
    return Number((seconds * 1000).toFixed(3));
  throw new RangeError(`${name}Seconds must be a number from 0 to ${maxDurationMs / 1000}, but it is ${seconds}`);
}

/**
 * Returns a duration for a spec, from the option `NAMESeconds` or from the field `NAME`.
 *
 * @throws TypeError if both are set
 */
export function specDuration(name: string, seconds: number | undefined, field: string | undefined): string | undefined {
  const ms = millisecondsOf({ [`${name}Seconds`]: seconds }, name);
  if (ms === undefined) return field;
  if (field !== undefined) throw new TypeError(`${name}Seconds cannot be combined with ${name}; set only one of them`);

  // The Python SDK writes the same text, so that an idempotency key matches in both languages.
  const wholeMs = Math.ceil(ms);
  return wholeMs % 1000 === 0 ? `${wholeMs / 1000}s` : `${wholeMs}ms`;
}
