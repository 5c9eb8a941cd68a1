/**
 * `actions/cache` and its `restore` and `save` variants. As on GitHub, a cache that cannot be read or written does not
 * fail the job.
 */
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { isInputTrue, listInput, requiredInput } from "../inputs.ts";
import { agentStore } from "./agent-store.ts";
import { directoryStore } from "./directory-store.ts";
import type { CacheStore } from "./store.ts";

/** GitHub's limits. */
const maxKeyLength = 512;
const maxKeys = 10;

/** A directory that the user has configured wins over the artifact store. */
function storeOf(context: BuiltInContext, patterns: string): CacheStore | undefined {
  const { RUNNER_CACHE: directory, KRUNTIME_CACHE_DIR: exchange } = context.env();
  if (directory) return directoryStore(context, directory, patterns);
  return exchange ? agentStore(context, exchange, patterns) : undefined;
}

/** Returns the key of the entry that matched. */
export async function restoreCache(
  context: BuiltInContext,
  patterns: string,
  keys: readonly string[],
  { lookupOnly = false } = {},
): Promise<string | undefined> {
  const store = storeOf(context, patterns);
  if (store === undefined) return undefined;

  try {
    const key = await store.restore(keys, lookupOnly);
    if (key === undefined) context.log(`Cache not found for the keys: ${keys.join(", ")}`);
    else context.log(`Cache ${lookupOnly ? "found for" : "restored from"} the key: ${key}`);
    return key;
  } catch (error) {
    context.signal.throwIfAborted();
    context.warning(`could not restore the cache "${keys[0]}": ${(error as Error).message}`);
    return undefined;
  }
}

async function saveCache(context: BuiltInContext, patterns: string, key: string): Promise<void> {
  try {
    const result = await storeOf(context, patterns)?.save(key);
    const messages = {
      saved: `Cache saved with the key: ${key}`,
      exists: `Cache not saved, because an entry already has the key: ${key}`,
      empty: `Cache not saved, because no files match the path: ${patterns}`,
    };
    if (result !== undefined) context.log(messages[result]);
  } catch (error) {
    context.signal.throwIfAborted();
    context.warning(`could not save the cache "${key}": ${(error as Error).message}`);
  }
}

/**
 * Remembers what `savePending` saves at the end of the job. The key must not be evaluated again, because the job can
 * change its files.
 */
export function saveLater(context: BuiltInContext, patterns: string, key: string): void {
  context.saveState("cache-path", patterns);
  context.saveState("cache-key", key);
}

export const savePending = {
  postIf: "success()",
  async post(context: BuiltInContext): Promise<void> {
    const { "cache-path": patterns, "cache-key": key } = context.state;
    if (patterns && key) await saveCache(context, patterns, key);
  },
};

function readInputs(context: BuiltInContext): { patterns: string; key: string; keys: string[] } {
  const key = requiredInput(context, "key");
  const keys = [key, ...listInput(context, "restore-keys")];
  if (keys.length > maxKeys) throw new StepError(`a cache can have at most ${maxKeys} keys, including "restore-keys".`);
  if (keys.some(({ length }) => length > maxKeyLength)) {
    throw new StepError(`a cache key can have at most ${maxKeyLength} characters. Use hashFiles() to shorten it.`);
  }

  const patterns = requiredInput(context, "path");
  if (storeOf(context, patterns) === undefined) {
    context.warning(
      "caching is off. To turn it on, give the Runtime a spec.artifactStore whose cacheBudgetBytes is not 0.",
    );
  }

  return { patterns, key, keys };
}

async function restore(
  context: BuiltInContext,
): Promise<{ patterns: string; key: string; matched: string | undefined }> {
  const { patterns, key, keys } = readInputs(context);
  const matched = await restoreCache(context, patterns, keys, { lookupOnly: isInputTrue(context, "lookup-only") });
  // As on GitHub, `cache-hit` is empty instead of false if nothing matches.
  if (matched !== undefined) context.setOutput("cache-hit", String(matched === key));
  else if (isInputTrue(context, "fail-on-cache-miss")) {
    throw new StepError(`no cache entry matches the key "${key}", and "fail-on-cache-miss" is set.`);
  }

  return { patterns, key, matched };
}

export const cache: BuiltInAction = {
  async main(context) {
    const { patterns, key, matched } = await restore(context);
    // After a hit in another branch, a save would store a second copy.
    if (matched !== key) saveLater(context, patterns, key);
  },
  ...savePending,
};

export const cacheRestore: BuiltInAction = {
  async main(context) {
    const { key, matched } = await restore(context);
    context.setOutput("cache-primary-key", key);
    if (matched !== undefined) context.setOutput("cache-matched-key", matched);
  },
};

export const cacheSave: BuiltInAction = {
  async main(context) {
    const { patterns, key } = readInputs(context);
    await saveCache(context, patterns, key);
  },
};
