/**
 * The directory `RUNNER_CACHE`, which jobs use at the same time. An entry is `VERSION-HASH.tar`. `VERSION-HASH.key`
 * holds its key, and `VERSION-HASH.sum` holds its digest. The stored entries from before release 0.2.0 have no digest.
 */
import { randomUUID } from "node:crypto";
import { mkdirSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Parser } from "tar";
import { defaultServer, repositoryUrl } from "#api/github/repository.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { hashOf } from "../../runner/system/glob.ts";
import { isFile, namesIn, readText } from "../files.ts";
import { digest, pack, parse, unpack, versionOf } from "./archive.ts";
import type { CacheStore } from "./store.ts";

/** GitHub's limit for a repository. */
const defaultLimitMiB = 10_240;
/** A save that was killed leaves a partial archive. No save takes this long. */
const abandonedAfterMs = 24 * 60 * 60 * 1000;

const keyFileOf = (archive: string) => archive.replace(/\.tar$/, ".key");
const sumFileOf = (archive: string) => archive.replace(/\.tar$/, ".sum");
const statOf = (path: string) => statSync(path, { throwIfNoEntry: false });

export function directoryStore(context: BuiltInContext, directory: string, patterns: string): CacheStore {
  const { GITHUB_SERVER_URL, GITHUB_REPOSITORY: repository, RUNNER_SOURCE } = context.env();
  const url = repositoryUrl({ server_url: GITHUB_SERVER_URL || defaultServer, repository }, RUNNER_SOURCE);
  // The version covers the repository's name, but not its server.
  const unscoped = versionOf(context, patterns);
  const version = !repository || url.startsWith(`${defaultServer}/`) ? unscoped : digest(`${url} ${unscoped}`);
  const limit = {
    bytes: (Number(context.env().RUNNER_CACHE_MIB) || defaultLimitMiB) * 2 ** 20,
    setting: "RUNNER_CACHE_MIB",
  };
  return {
    async restore(keys, lookupOnly) {
      const entry = find(directory, version, keys);
      if (entry === undefined || lookupOnly) return entry?.key;

      const { archive } = entry;
      utimesSync(archive, new Date(), new Date()); // Eviction goes by this time.
      if (!(await isIntact(context, archive))) {
        context.signal.throwIfAborted();
        remove(archive);
        throw new Error("the entry was damaged, and has been deleted");
      }

      await unpack(context, archive);
      return entry.key;
    },
    async save(key) {
      const archive = join(directory, `${version}-${digest(key)}.tar`);
      if (isFile(archive)) return "exists";

      mkdirSync(directory, { recursive: true });
      const partial = `${archive}.${randomUUID()}.partial`;
      try {
        if (!(await pack(context, patterns, partial, { limit }))) return "empty";

        const sum = hashOf(partial).toString("hex");
        if (isFile(archive)) return "exists";

        writeFileSync(keyFileOf(archive), key);
        writeFileSync(sumFileOf(archive), sum);
        renameSync(partial, archive);
      } finally {
        rmSync(partial, { force: true });
      }

      evict(directory, limit.bytes);
      return "saved";
    },
  };
}

function find(directory: string, version: string, keys: readonly string[]) {
  const entries = namesIn(directory)
    .filter((name) => name.startsWith(version) && name.endsWith(".tar"))
    .map((name) => join(directory, name))
    .map((archive) => ({
      archive,
      key: readText(keyFileOf(archive)) ?? "",
      savedAt: statOf(keyFileOf(archive))?.mtimeMs ?? 0,
    }))
    .sort((a, b) => b.savedAt - a.savedAt);
  return keys
    .map((key) => entries.find((entry) => entry.key === key) ?? entries.find((entry) => entry.key.startsWith(key)))
    .find((entry) => entry !== undefined);
}

async function isIntact(context: BuiltInContext, archive: string): Promise<boolean> {
  const sum = readText(sumFileOf(archive));
  if (sum) return sum === hashOf(archive).toString("hex");
  return parse(context, archive, new Parser({ strict: true, filter: () => false })).then(
    () => true,
    () => false,
  );
}

function remove(archive: string): void {
  for (const file of [archive, keyFileOf(archive), sumFileOf(archive)]) rmSync(file, { force: true });
}

/** Deletes the least recently used entries of all repositories until the directory is within its limit. */
function evict(directory: string, limit: number): void {
  const files = namesIn(directory)
    .map((name) => join(directory, name))
    .map((path) => ({ path, size: statOf(path)?.size ?? 0, usedAt: statOf(path)?.mtimeMs ?? 0 }))
    .sort((a, b) => b.usedAt - a.usedAt);
  let total = 0;
  for (const { path, size, usedAt } of files) {
    if (path.endsWith(".partial") && usedAt < Date.now() - abandonedAfterMs) rmSync(path, { force: true });
    if (!path.endsWith(".tar")) continue;

    total += size;
    if (total > limit) remove(path);
  }
}
