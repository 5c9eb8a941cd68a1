/**
 * The caches in the artifact store, which the agent transfers. The controller has chosen the branches that the Run can
 * use.
 */
import { randomUUID } from "node:crypto";
import { chmodSync, existsSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import type { CacheRequest, CacheResponse } from "#api/artifacts/cache-api.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { readText } from "../files.ts";
import { pack, unpack, versionOf } from "./archive.ts";
import type { CacheStore } from "./store.ts";

const timeoutMinutes = 30;

export function agentStore(context: BuiltInContext, directory: string, patterns: string): CacheStore {
  const version = versionOf(context, patterns);
  const path = `${directory}/${randomUUID()}`;
  const data = `${path}.data`;
  const request = `${path}.request`;
  const response = `${path}.response`;

  async function send(operation: CacheRequest["operation"], keys: readonly string[]): Promise<CacheResponse> {
    // The response file doubles as the draft of the request.
    writeFileSync(response, JSON.stringify({ operation, version, keys }));
    // The step can run as another user than the agent, and with any umask.
    for (const file of [response, data].filter(existsSync)) chmodSync(file, 0o644);
    renameSync(response, request);
    for (const until = Date.now() + timeoutMinutes * 60_000; existsSync(request); ) {
      if (Date.now() > until) throw new Error(`the transfer took more than ${timeoutMinutes} minutes`);

      await setTimeout(10, undefined, { signal: context.signal });
    }

    const text = readText(response);
    if (text === undefined) throw new Error("the agent could not write its response. The Pod's volume may be full.");

    rmSync(response);
    const result: CacheResponse = JSON.parse(text);
    if (result.error !== undefined) throw new Error(result.error);
    return result;
  }

  async function restore(keys: readonly string[], lookupOnly: boolean): Promise<string | undefined> {
    const { key } = await send(lookupOnly ? "find" : "restore", keys);
    if (key !== undefined && !lookupOnly) await unpack(context, data, { isCompressed: true });
    return key;
  }

  async function save(key: string): ReturnType<CacheStore["save"]> {
    const { key: existing, maxBytes = 0 } = await send("check", [key]);
    if (existing !== undefined) return "exists";

    const limit = { bytes: maxBytes, setting: "spec.artifactStore.cacheBudgetBytes of the Runtime" };
    if (!(await pack(context, patterns, data, { isCompressed: true, limit }))) return "empty";
    return (await send("save", [key])).key === undefined ? "saved" : "exists";
  }

  const cleanUp = () => {
    for (const file of [request, response, data]) rmSync(file, { force: true });
  };

  return { restore: (...args) => restore(...args).finally(cleanUp), save: (key) => save(key).finally(cleanUp) };
}
