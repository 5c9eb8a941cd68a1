/** `RUNNER_TOOL_CACHE`, with GitHub's layout: `NAME/VERSION/ARCHITECTURE`. Jobs use it at the same time. */
import { chmodSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import semver from "semver";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { isDirectory, isFile, namesIn } from "../files.ts";
import { type Installation, isMusl } from "./machine.ts";
import { newestFirst } from "./versions.ts";

const directoryOf = (cache: string, name: string, version: string) =>
  join(cache, name, version, isMusl() ? `${process.arch}-musl` : process.arch);

/**
 * Returns the cached versions, newest first.
 * @param file a file that every installation has, which becomes its `path`
 */
export function cachedVersions({ directories }: BuiltInContext, name: string, file: string): Installation[] {
  const versions = namesIn(join(directories.toolCache, name)).filter((version) => semver.valid(version));
  const installations = versions.map((version) => ({
    version,
    path: join(directoryOf(directories.toolCache, name, version), file),
  }));
  return newestFirst(installations.filter(({ path }) => isFile(path)));
}

/**
 * Returns the directory of a version, and first fills it if it does not exist. The directory appears through one
 * rename, so other jobs never see a partial installation, and a killed job leaves no lock behind. If two jobs install
 * at once, the first rename wins.
 */
export async function installOnce(
  context: BuiltInContext,
  name: string,
  version: string,
  fill: (staging: string, target: string) => Promise<void>,
): Promise<string> {
  const shared = directoryOf(context.directories.toolCache, name, version);
  if (isDirectory(shared)) return shared;

  let target = shared;
  let staging = "";
  try {
    staging = stagingFor(target);
  } catch {
    context.log(
      `The tool cache ${context.directories.toolCache} is not writable, so ${name} is installed for this job only`,
    );
    target = directoryOf(join(context.directories.job, "tools"), name, version);
    staging = stagingFor(target);
  }

  try {
    context.log(`Installing ${name} ${version}`);
    await fill(staging, target);
    chmodSync(staging, 0o755);
    renameSync(staging, target);
  } catch (error) {
    if (!isDirectory(target)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }

  return target;
}

function stagingFor(target: string): string {
  mkdirSync(dirname(target), { recursive: true });
  return mkdtempSync(join(dirname(target), ".partial-"));
}
