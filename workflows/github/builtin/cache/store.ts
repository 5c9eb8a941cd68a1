/**
 * The directory `RUNNER_CACHE`, which jobs use at the same time. An entry is `SCOPE-HASH.tar`, and `SCOPE-HASH.key` holds its key.
 * Every job has a different workspace and home directory, so an archive stores these as `.` and `~`. Workflows that an earlier version
 * of kruntimes imported use the same format. The archives are read and written synchronously, which is several times faster for
 * many small files.
 */
import { hash, randomUUID } from "node:crypto";
import { mkdirSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { create, extract, ReadEntry } from "tar";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { glob } from "../../runner/system/glob.ts";
import { isFile, isInside, namesIn, readText } from "../files.ts";
import { resolvePath } from "../inputs.ts";

/** GitHub's limit for a repository. */
const defaultLimitMiB = 10_240;
/** A save that was killed leaves a partial archive. No save takes this long. */
const abandonedAfterMs = 24 * 60 * 60 * 1000;

export interface CacheEntry {
  readonly key: string;
  readonly archive: string;
}

const digest = (text: string) => hash("sha256", text).slice(0, 32);
const keyFileOf = (archive: string) => archive.replace(/\.tar$/, ".key");
const statOf = (path: string) => statSync(path, { throwIfNoEntry: false });

/** The entries for one repository and one `path` input. As on GitHub, a key does not match an entry that has other paths. */
export class CacheStore {
  readonly #context: BuiltInContext;
  readonly #directory: string;
  readonly #patterns: string;
  readonly #scope: string;

  constructor(context: BuiltInContext, directory: string, patterns: string) {
    this.#context = context;
    this.#directory = directory;
    this.#patterns = patterns;
    const lines = patterns.split("\n").map((line) => line.trim());
    const portable = lines
      .filter((line) => line !== "" && !line.startsWith("#"))
      .map((line) => {
        const path = this.#toPortable(resolvePath(context, line.replace(/^!/, "")));
        return (line.startsWith("!") ? "!" : "+") + path.replace(/^~/, "HOME");
      });
    const { GITHUB_REPOSITORY, RUNNER_SOURCE = "" } = context.env();
    this.#scope = digest(`${GITHUB_REPOSITORY || RUNNER_SOURCE} ${portable.join("\n")}`);
  }

  /** For each key in turn, looks for an exact match, and then for the newest entry whose key starts with it. */
  find(keys: readonly string[]): CacheEntry | undefined {
    const entries = namesIn(this.#directory)
      .filter((name) => name.startsWith(this.#scope) && name.endsWith(".tar"))
      .map((name) => join(this.#directory, name))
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

  restore({ archive }: CacheEntry): void {
    utimesSync(archive, new Date(), new Date()); // Eviction goes by this time.
    extract({
      file: archive,
      sync: true,
      cwd: this.#context.directories.workspace,
      preservePaths: true,
      preserveOwner: false,
      strict: true,
      filter: (_, entry) => {
        if (!(entry instanceof ReadEntry)) return false;
        entry.path = resolvePath(this.#context, entry.path);
        if (entry.type === "Link") entry.linkpath = resolvePath(this.#context, entry.linkpath ?? "");
        return true;
      },
    });
  }

  save(key: string): "saved" | "exists" | "empty" {
    const archive = join(this.#directory, `${this.#scope}-${digest(key)}.tar`);
    if (isFile(archive)) return "exists";
    const { directories } = this.#context;
    const paths = glob(this.#patterns, { ...directories, descendants: false, followLinks: false }).map(
      ({ path }) => path,
    );
    if (paths.length === 0) return "empty";
    mkdirSync(this.#directory, { recursive: true });
    const partial = `${archive}.${randomUUID()}.partial`;
    try {
      create(
        {
          file: partial,
          sync: true,
          cwd: "/",
          preservePaths: true,
          strict: true,
          linkCache: new NoHardLinks(),
          onWriteEntry: (entry) => {
            entry.path = this.#toPortable(resolve("/", entry.path));
          },
        },
        withoutNested(paths),
      );
      writeFileSync(keyFileOf(archive), key);
      renameSync(partial, archive);
    } finally {
      rmSync(partial, { force: true });
    }
    this.#evict();
    return "saved";
  }

  #toPortable(path: string): string {
    const { workspace, home } = this.#context.directories;
    // One of the directories can be inside the other, and the inner one must win.
    const roots = Object.entries({ ".": workspace, "~": home }).sort(([, a], [, b]) => b.length - a.length);
    const [symbol, root] = roots.find(([, directory]) => isInside(path, directory)) ?? [];
    return root === undefined ? path : `${symbol}/${relative(root, path)}`.replace(/\/$/, "");
  }

  /** Deletes the least recently used entries of all repositories until the directory is within its limit. */
  #evict(): void {
    const limit = (Number(this.#context.env().RUNNER_CACHE_MIB) || defaultLimitMiB) * 2 ** 20;
    const files = namesIn(this.#directory)
      .map((name) => join(this.#directory, name))
      .map((path) => ({ path, size: statOf(path)?.size ?? 0, usedAt: statOf(path)?.mtimeMs ?? 0 }))
      .sort((a, b) => b.usedAt - a.usedAt);
    let total = 0;
    for (const { path, size, usedAt } of files) {
      if (path.endsWith(".partial") && usedAt < Date.now() - abandonedAfterMs) rmSync(path, { force: true });
      if (!path.endsWith(".tar")) continue;
      total += size;
      if (total > limit) for (const file of [path, keyFileOf(path)]) rmSync(file, { force: true });
    }
  }
}

/** Makes `tar` store each hard link as a file, because it would record the target with this job's absolute path. */
class NoHardLinks extends Map<`${number}:${number}`, string> {
  override set(): this {
    return this;
  }
}

/** A directory is archived with its contents, so `dir/**` would otherwise store each file once for every parent. */
function withoutNested(paths: readonly string[]): string[] {
  const all = new Set(paths);
  const hasParent = (path: string): boolean =>
    path !== "/" && (all.has(resolve(path, "..")) || hasParent(resolve(path, "..")));
  return paths.filter((path) => !hasParent(path));
}
