import { type FieldError, fieldPath } from "../field-error.ts";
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
