/** Adapter that reads {@link References} from mounted volumes. */
import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { referencePaths } from "#api/pod-layout.ts";
import type { ReferenceData, References } from "./port.ts";

/** The kubelet's symlink to the directory with the current values. It is replaced atomically. */
const current = "..data";

/** Maximum number of attempts to read a volume that keeps being replaced. */
const tries = 5;

/** @param root directory with one directory for each kind, as {@link referencePaths} describes */
export function systemReferences(root: string): References {
  return {
    async read(kind, name) {
      const directory = join(root, referencePaths[kind], name);
      return (await isDirectory(directory)) ? readMounted(directory) : undefined;
    },
  };
}

/** The values of the Secret or ConfigMap that is mounted at a directory. */
export async function readMounted(directory: string): Promise<ReferenceData> {
  for (let n = 1; ; n++) {
    try {
      return await readAll(directory);
    } catch (error) {
      // The kubelet has just installed new values and removed the old directory.
      if (!isMissing(error) || n === tries) throw error;
    }
  }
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
