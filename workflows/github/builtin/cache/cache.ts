/** `actions/cache` and its `restore` and `save` variants. As on GitHub, a cache that cannot be read or written does not fail the job. */
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { isInputTrue, listInput, requiredInput } from "../inputs.ts";
import { CacheStore } from "./store.ts";

/** GitHub's limits. */
const maxKeyLength = 512;
const maxKeys = 10;

/** Returns the key of the entry that matched. */
export function restoreCache(
  context: BuiltInContext,
  patterns: string,
  keys: readonly string[],
  { lookupOnly = false } = {},
): string | undefined {
  const { RUNNER_CACHE: directory } = context.env();
  if (!directory) return undefined;
  const store = new CacheStore(context, directory, patterns);
  const entry = store.find(keys);
  if (entry === undefined) {
    context.log(`Cache not found for the keys: ${keys.join(", ")}`);
    return undefined;
  }
  try {
    if (!lookupOnly) store.restore(entry);
  } catch (error) {
    context.warning(`could not restore the cache "${entry.key}": ${(error as Error).message}`);
    return undefined;
  }
  context.log(`Cache ${lookupOnly ? "found for" : "restored from"} the key: ${entry.key}`);
  return entry.key;
}

export function saveCache(context: BuiltInContext, patterns: string, key: string): void {
  const { RUNNER_CACHE: directory } = context.env();
  if (!directory) return;
  try {
    const messages = {
      saved: `Cache saved with the key: ${key}`,
      exists: `Cache not saved, because an entry already has the key: ${key}`,
      empty: `Cache not saved, because no files match the path: ${patterns}`,
    };
    context.log(messages[new CacheStore(context, directory, patterns).save(key)]);
  } catch (error) {
    context.warning(`could not save the cache "${key}": ${(error as Error).message}`);
  }
}

/** Remembers what `savePending` saves at the end of the job. The key must not be evaluated again, because the job can change its files. */
export function saveLater(context: BuiltInContext, patterns: string, key: string): void {
  context.saveState("cache-path", patterns);
  context.saveState("cache-key", key);
}

export const savePending = {
  postIf: "success()",
  async post(context: BuiltInContext): Promise<void> {
    const { "cache-path": patterns, "cache-key": key } = context.state;
    if (patterns && key) saveCache(context, patterns, key);
  },
};

function readInputs(context: BuiltInContext): { patterns: string; key: string; keys: string[] } {
  const key = requiredInput(context, "key");
  const keys = [key, ...listInput(context, "restore-keys")];
  if (keys.length > maxKeys) throw new StepError(`a cache can have at most ${maxKeys} keys, including "restore-keys".`);
  if (keys.some(({ length }) => length > maxKeyLength)) {
    throw new StepError(`a cache key can have at most ${maxKeyLength} characters. Use hashFiles() to shorten it.`);
  }
  if (!context.env().RUNNER_CACHE) {
    context.warning("caching is off. To turn it on, set RUNNER_CACHE in the Runtime to a directory on a volume.");
  }
  return { patterns: requiredInput(context, "path"), key, keys };
}

function restore(context: BuiltInContext): { patterns: string; key: string; matched: string | undefined } {
  const { patterns, key, keys } = readInputs(context);
  const matched = restoreCache(context, patterns, keys, { lookupOnly: isInputTrue(context, "lookup-only") });
  // As on GitHub, `cache-hit` is empty instead of false if nothing matches.
  if (matched !== undefined) context.setOutput("cache-hit", String(matched === key));
  else if (isInputTrue(context, "fail-on-cache-miss")) {
    throw new StepError(`no cache entry matches the key "${key}", and "fail-on-cache-miss" is set.`);
  }
  return { patterns, key, matched };
}

export const cache: BuiltInAction = {
  async main(context) {
    const { patterns, key } = restore(context);
    saveLater(context, patterns, key);
  },
  ...savePending,
};

export const cacheRestore: BuiltInAction = {
  async main(context) {
    const { key, matched } = restore(context);
    context.setOutput("cache-primary-key", key);
    if (matched !== undefined) context.setOutput("cache-matched-key", matched);
  },
};

export const cacheSave: BuiltInAction = {
  async main(context) {
    const { patterns, key } = readInputs(context);
    saveCache(context, patterns, key);
  },
};
