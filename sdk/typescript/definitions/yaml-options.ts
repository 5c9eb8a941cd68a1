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
  customTags: (tags: readonly unknown[]) => tags.filter((tag) => !isForeign(tag)),
} as const;

/** Compares keys by their source text, so that `y` and `on` are different keys. */
const typed = ({ source, value }: Scalar): unknown => source ?? value;

const foreign = new Set(["timestamp", "binary", "omap", "pairs", "set"].map((name) => `tag:yaml.org,2002:${name}`));

function isForeign(tag: unknown): boolean {
  const { tag: uri = "", format } = tag as { tag?: string; format?: string };
  return foreign.has(uri) || format === "TIME";
}
