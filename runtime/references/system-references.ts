/** Adapter that reads {@link References} from mounted volumes. */

import { realpathSync } from "node:fs";
import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { referencePaths } from "#api/runtimes/pod-layout.ts";
import { retryAtOnce } from "#util/retry.ts";
import type { ReferenceData, References } from "./port.ts";

/** The kubelet's symlink to the directory with the current values. It is replaced atomically. */
const current = "..data";

/** Maximum number of attempts to read a volume that keeps being replaced. */
const tries = 5;

/** @param root directory with one directory for each kind, as {@link referencePaths} describes */
export function systemReferences(root: string): References {
  let readers: (() => Promise<ReferenceData>)[] | undefined;
  return {
    async read(kind, name) {
      const directory = join(root, referencePaths[kind], name);
      return (await isDirectory(directory)) ? readMounted(directory) : undefined;
    },
    async secretValues() {
      // The volumes of a Pod never change.
      readers ??= await readersIn(join(root, referencePaths.Secret));
      const objects = await Promise.all(readers.map((read) => read()));
      return objects.flatMap((data) => [...data.values()]);
    },
  };
}

/** Returns a caching reader for each volume that is mounted in a directory. */
async function readersIn(directory: string): Promise<(() => Promise<ReferenceData>)[]> {
  const names = (await isDirectory(directory)) ? await readdir(directory) : [];
  return names.map((name) => {
    const read = cachingReader();
    return () => read(join(directory, name));
  });
}

/** Returns a reader for frequent calls. It reads the files again only if the kubelet has installed a new version. */
export function cachingReader(): (directory: string) => Promise<ReferenceData> {
  let last: { readonly version: string | undefined; readonly values: ReferenceData } | undefined;
  return async (directory) => {
    const version = versionOf(directory);
    if (version === undefined || last?.version !== version) last = { version, values: await readMounted(directory) };
    return last.values;
  };
}

/** A Secret volume is in memory, so the thread pool would cost more than the call. */
function versionOf(directory: string): string | undefined {
  try {
    return realpathSync.native(join(directory, current));
  } catch {
    return undefined; // reading the volume reports any error
  }
}

/** The values of the Secret or ConfigMap that is mounted at a directory. */
async function readMounted(directory: string): Promise<ReferenceData> {
  // A file is missing if the kubelet has just installed new values and removed the old directory.
  return await retryAtOnce(tries, isMissing, () => readAll(directory));
}

/** Reads all files from a single version's directory, so that two keys never come from different versions. */
async function readAll(directory: string): Promise<ReferenceData> {
  const link = join(directory, current);
  const values = await realpath(link).catch((error: unknown) => {
    if (isMissing(error)) return directory; // the volume is still empty
    throw error;
  });
  const found = new Map<string, Uint8Array>();
  for (const entry of await readdir(values, { withFileTypes: true })) {
    if (entry.isFile()) found.set(entry.name, await readFile(join(values, entry.name)));
  }

  return found;
}

async function isDirectory(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
}

const isMissing = (error: unknown) => error instanceof Error && "code" in error && error.code === "ENOENT";
