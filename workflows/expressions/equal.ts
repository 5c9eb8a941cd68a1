/**
 * Case-insensitive comparison. The engine compares upper-case strings, and `ß` becomes two letters in upper case.
 * GitHub compares strings letter by letter (.NET's OrdinalIgnoreCase).
 */
import { data } from "@actions/expressions";
import { equals } from "@actions/expressions/result";

type Value = data.ExpressionData;

/**
 * Upper-cases only letters with a one-to-one mapping. `ß` maps to two letters, and the dotless `ı` shares its capital
 * with `i`.
 */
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

/** The functions that search for one value in another, by lower-case name. */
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
