/**
 * Comparing without case. The engine compares capital letters, and the capital of `ß` is two letters; GitHub compares texts letter by
 * letter (.NET's OrdinalIgnoreCase).
 */
import { data } from "@actions/expressions";
import { equals } from "@actions/expressions/result";

type Value = data.ExpressionData;

/** Capitals, where a letter has one of its own: `ß` has two, and that of the dotless `ı` belongs to `i`. */
const folded = (value: Value): string =>
  value.coerceString().replace(/[a-z]+|[^\p{ASCII}ı]/gu, (letters) => {
    const capitals = letters.toUpperCase();
    return capitals.length === letters.length ? capitals : letters;
  });

/** Whether `==` holds. */
export function isEqual(left: Value, right: Value): boolean {
  const areTexts = left instanceof data.StringData && right instanceof data.StringData;
  return areTexts ? left.value.length === right.value.length && folded(left) === folded(right) : equals(left, right);
}

const inText = (method: "startsWith" | "endsWith" | "includes") => (whole: Value, part: Value) =>
  whole.primitive && part.primitive && folded(whole)[method](folded(part));

/** The functions that look for one value in another, by their names in small letters. */
export const searches: ReadonlyMap<string, (whole: Value, part: Value) => boolean> = new Map([
  ["startswith", inText("startsWith")],
  ["endswith", inText("endsWith")],
  [
    "contains",
    (whole, part) =>
      whole instanceof data.Array
        ? whole.values().some((item) => isEqual(part, item))
        : inText("includes")(whole, part),
  ],
]);
