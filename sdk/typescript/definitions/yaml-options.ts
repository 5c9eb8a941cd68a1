import { isScalar, type Scalar } from "yaml";

/**
 * Parses YAML as kubectl does: YAML 1.1 without timestamps, base-60 numbers, or types that JSON lacks. `keepWritten`
 * then restores the typed text in string fields.
 */
export const yamlOptions = {
  version: "1.1",
  prettyErrors: false,
  uniqueKeys: (a: unknown, b: unknown) => a === b || (isScalar(a) && isScalar(b) && typed(a) === typed(b)),
  // The library would otherwise print its warnings directly.
  logLevel: "error",
  customTags: (tags: readonly unknown[]) =>
    tags
      .filter((tag) => !isForeign(tag))
      .map(withKubectlFloats)
      .map(withKubectlIntegers),
} as const;

/** Compares keys by their source text, so that `y` and `on` are different keys. */
const typed = ({ source, value }: Scalar): unknown => source ?? value;

const foreign = new Set(["timestamp", "binary", "omap", "pairs", "set"].map((name) => `tag:yaml.org,2002:${name}`));

/** The library's patterns for floats need no digit before the exponent, so it would read `.` and `e5` as NaN. */
function withKubectlFloats(tag: unknown): unknown {
  const { tag: uri, test } = tag as { tag?: string; test?: RegExp };
  if (uri !== "tag:yaml.org,2002:float" || !(test?.test(".") || test?.test("e5"))) return tag;
  return { ...(tag as object), test: new RegExp(`^(?=[-+]?\\.?[0-9])(?:${test.source})`) };
}

/** The library would read a prefix without digits, such as `0x_`, as NaN. */
function withKubectlIntegers(tag: unknown): unknown {
  const { format = "", test } = tag as { format?: string; test?: RegExp };
  if (!["BIN", "OCT", "HEX"].includes(format)) return tag;
  return { ...(tag as object), test: new RegExp(`^(?![-+]?0[bx]?_+$)(?:${test?.source})`) };
}

function isForeign(tag: unknown): boolean {
  const { tag: uri = "", format } = tag as { tag?: string; format?: string };
  return foreign.has(uri) || format === "TIME";
}
