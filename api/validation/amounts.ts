import { type FieldError, fieldPath } from "../field-error.ts";
import type { Limits } from "../kinds/limits.ts";
import { qualifiedName } from "../names.ts";
import { wholeNumber } from "../quantity.ts";
import { invalid } from "./rule.ts";

/** Checks that amounts of logical capacity are non-negative integers, and that `runs` is at least 1. */
export function checkAmounts(
  path: readonly string[],
  amounts: Readonly<Record<string, number | string>> | undefined,
): FieldError[] {
  return Object.entries(amounts ?? {}).flatMap(([name, amount]) => {
    const field = fieldPath(...path, name);
    if (!qualifiedName.test(name)) {
      return [
        invalid(
          field,
          `"${name}" is not a valid resource name`,
          "Use only letters, digits, hyphens, underscores and dots, for example gpu.",
        ),
      ];
    }
    const value = wholeNumber(amount);
    if (value === undefined) {
      return [invalid(field, `${amount} is not a non-negative integer`, "Use a whole number, such as 1, 2 or 3.")];
    }
    if (name !== "runs" || value >= 1) return [];
    return [invalid(field, "runs must be at least 1", "Specify 1 or more, or omit runs.")];
  });
}

/** Checks the limits at a field path. A size below 1Mi is almost always a number that lacks its unit. */
export function checkLimits(path: string, limits: Limits | undefined): FieldError[] {
  return Object.entries(limits ?? {}).flatMap(([name, amount]) => {
    const [minimum, what, advice] =
      name === "processes"
        ? [1, "a positive integer", "Use a number such as 500."]
        : [2 ** 20, "a size from 1Mi to 7Pi in whole bytes", "Use a size such as 512Mi or 2Gi."];
    return (wholeNumber(amount) ?? 0) >= minimum
      ? []
      : [invalid(`${path}.${name}`, `${amount} is not ${what}`, advice)];
  });
}
