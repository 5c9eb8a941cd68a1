/** The `cache` input of the toolchain actions, which keeps a package manager's downloads between jobs. */
import { dirname, normalize } from "node:path";
import { isInside } from "#util/paths.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { glob, hashFiles } from "../../runner/system/glob.ts";
import { restoreCache, saveLater } from "./cache.ts";

export interface DependencyCache {
  /** Identifies the package manager, and anything else that the downloads depend on. */
  readonly name: string;
  /** Absolute paths. */
  readonly directories: readonly string[];
  /** Patterns for the files that list the dependencies. The input `cache-dependency-path` overrides them. */
  readonly files: readonly string[];
  /** Whether GitHub's action fails if no file matches. */
  readonly requiresFiles?: boolean;
  /** Whether to ignore the entries for other contents of the files. */
  readonly isExact?: boolean;
  readonly restore?: boolean;
  readonly save?: boolean;
}

const patternsOf = (context: BuiltInContext, files: readonly string[]): string =>
  context.input("cache-dependency-path") || files.join("\n");

/** Returns the directories of the files that list the dependencies. */
export function projectDirectories(context: BuiltInContext, files: readonly string[]): string[] {
  return [...new Set(glob(patternsOf(context, files), context.directories).map(({ path }) => dirname(path)))];
}

/** The action must also include `savePending`. Returns the key, and the key of the entry that was restored. */
export async function cacheDependencies(
  context: BuiltInContext,
  cache: DependencyCache,
): Promise<{ key: string; matched: string | undefined }> {
  const { name, requiresFiles = false, restore = true, save = true } = cache;
  const { home, workspace, temp } = context.directories;
  const files = patternsOf(context, cache.files);
  const hash = hashFiles([files], context.directories);
  if (hash === "" && requiresFiles) {
    context.warning(
      `the input "cache" needs a file that matches ${files.replaceAll("\n", " or ")}. On GitHub, this step would fail.`,
    );
  }

  const prefix = `setup-${name}-${process.platform}-${process.arch}-`;
  const key = prefix + (hash || "no-files");
  // Other directories outlive the job anyway, and other jobs might be using them.
  const jobPaths = cache.directories.filter((path) =>
    [home, workspace, temp].some((root) => isInside({ path: normalize(path), directory: normalize(root) })),
  );
  for (const path of cache.directories.filter((directory) => !jobPaths.includes(directory)))
    context.log(`Not caching ${path}, because it is outside the job's workspace and home directory.`);
  const patterns = [...new Set(jobPaths)].join("\n");
  const keys = cache.isExact ? [key] : [key, prefix];
  const matched = restore && jobPaths.length > 0 ? await restoreCache(context, patterns, keys) : undefined;
  context.setOutput("cache-hit", String(matched === key));
  if (save && matched !== key) saveLater(context, patterns, key);
  return { key, matched };
}
