/** `kruntimes inject`, an adapter that copies the executor into a volume that is mounted in the user's container. */
import { chmodSync, constants, copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorMessage } from "#api/error-message.ts";
import { neededFlag, parseStrings, UsageError } from "#process/flags.ts";

const component = "inject";

/** The files that the executor needs to start. They are collected when the image is built. */
const needed = ["tini", "kruntimes", "node", "lib/ld.so", "app/kruntimes.mjs"];

/** A file that marks a complete copy. */
const marker = ".complete";

/** The image directory to copy. The bundled program is in its `app/` subdirectory. */
const programs = dirname(import.meta.dirname);

export async function main(args: readonly string[]): Promise<void> {
  const target = neededFlag(component, "target", parseStrings(component, ["target"], args).target);
  try {
    await inject(programs, target);
  } catch (error) {
    // The output of a hook is not in the container's log, but this file appears in the status of the Pod.
    await writeFile("/dev/termination-log", errorMessage(error), { flag: "r+" }).catch(() => {}); // only a Pod has it
    throw error;
  }
}

/**
 * Copies `source` into `target`, without the source maps. This runs whenever the agent starts, possibly while the executor is
 * running, so a complete copy is kept.
 *
 * @throws UsageError with advice if the source is incomplete or cannot be copied to the target
 */
export async function inject(source: string, target: string): Promise<void> {
  for (const file of needed) {
    if ((await stat(join(source, file)).catch(() => undefined))?.isFile()) continue;
    throw new UsageError(component, `${source} does not contain ${file}; inject works only in the kruntimes image`);
  }
  if (!(await stat(target).catch(() => undefined))?.isDirectory()) {
    throw new UsageError(component, `--target=${target} is not a directory; mount the executor's volume there`);
  }
  if (existsSync(join(target, marker))) return;
  try {
    copyInto(source, target);
    await writeFile(join(target, marker), "");
  } catch (error) {
    throw new UsageError(component, explain(error, target));
  }
}

/** Synchronous calls are several times faster for hundreds of small files, and the Pod's first Run is waiting. */
function copyInto(source: string, target: string): void {
  for (const entry of readdirSync(source, { withFileTypes: true })) {
    const from = join(source, entry.name);
    const to = join(target, entry.name);
    if (entry.isDirectory()) {
      mkdirSync(to, { recursive: true });
      copyInto(from, to);
    } else if (!entry.name.endsWith(".map")) {
      rmSync(to, { force: true });
      copyFileSync(from, to, constants.COPYFILE_FICLONE);
      chmodSync(to, statSync(from).mode & 0o555);
    }
  }
}

function explain(error: unknown, target: string): string {
  const { code, message } = error as NodeJS.ErrnoException;
  switch (code) {
    case "ENOSPC":
    case "EDQUOT":
      return `the volume at ${target} is full: the executor needs about 120 MB on the node or the volume`;
    case "EACCES":
    case "EPERM":
    case "EROFS":
      return `cannot write to ${target} (${code}): set the Pod's fsGroup to a group that user ${process.getuid?.()} belongs to`;
    default:
      return `cannot write to ${target}: ${message}`;
  }
}
