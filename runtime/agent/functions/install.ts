/** Installs a function's dependencies. The installer runs in the executor's container, like the function itself. */

import { isFilesError } from "#files/port.ts";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import type { Installations } from "../dependencies/cache.ts";
import {
  type DependencyFiles,
  dependencyFiles,
  InstallFailedError,
  type Language,
  maxFileBytes,
  packagesIn,
} from "../dependencies/files.ts";
import { type InstallerDeps, runInstaller } from "../dependencies/installer.ts";
import { planInstall } from "../dependencies/plan.ts";
import { programs } from "./gen/programs.gen.ts";
import type { Handler } from "./handler.ts";

export interface InstallSettings {
  readonly installations: Installations;
  readonly timeoutMs: number;
  /** Everything besides the source's files that determines the result. Runs with equal values share an installation. */
  readonly identity: unknown;
}

export interface InstallDeps extends InstallSettings, Omit<InstallerDeps, "timeoutField"> {
  readonly runUid: string;
}

const languages: Partial<Record<Handler["program"], Language>> = { "worker.py": "python", "worker.mjs": "node" };

/**
 * Installs the dependencies for the handler's language, unless this Pod already has them.
 *
 * @returns the handler, changed so that it finds them
 * @throws InstallFailedError
 */
export async function installDependencies(handler: Handler, deps: InstallDeps): Promise<Handler> {
  const language = languages[handler.program];
  if (language === undefined) return handler;
  try {
    const installation = await ensureInstalled(language, deps);
    if (installation === undefined) return handler;
    const packages = packagesIn(language, installation);
    if (language === "python") {
      const interpreter = [...handler.interpreter, "-c", programs["with_packages.py"], packages];
      return { ...handler, installation, interpreter, pathPrefix: `${packages}/bin` };
    }
    // ES modules are found only through a directory named node_modules.
    await deps.files.remove(`${deps.directory}/node_modules`);
    await deps.files.createLink(`${deps.directory}/node_modules`, packages);
    return { ...handler, installation, pathPrefix: `${packages}/.bin` };
  } catch (cause) {
    if (!isFilesError(cause)) throw cause;
    throw new InstallFailedError(`could not install the dependencies: ${cause.message}`, { cause });
  }
}

/** @returns the directory of the installation, or undefined if there are no dependencies */
async function ensureInstalled(language: Language, deps: InstallDeps): Promise<string | undefined> {
  const { installations, commands, runUid, identity, signal } = deps;
  const found: Record<string, string> = {};
  // A branch in the spec does not identify the files of a clone, but its commit does.
  for (const name of [...dependencyFiles[language], ".git/HEAD"]) {
    const text = await readText(deps, name);
    if (text !== undefined) found[name] = text;
  }
  const key = sha256(stableJson([language, identity, found])).slice(0, 32);
  const directory = installations.directoryOf(key);
  const plan = planInstall(language, found satisfies DependencyFiles, directory);
  if (plan === undefined) return undefined;
  const install = () => runInstaller(plan, directory, { ...deps, timeoutField: "mode.function.installTimeout" });
  await installations.hold(key, { runUid }, signal);
  const existed = await installations.installOnce(key, { install }, signal);
  if (existed) await commands.note(`The dependencies in ${plan.from} are already installed on this Pod.`);
  return directory;
}

async function readText({ files, directory }: InstallDeps, name: string): Promise<string | undefined> {
  try {
    const bytes = await files.readFile(`${directory}/${name}`, maxFileBytes + 1);
    if (bytes.length <= maxFileBytes) return new TextDecoder().decode(bytes);
    throw new InstallFailedError(`${name} is larger than the limit of ${maxFileBytes / 2 ** 20} MiB`);
  } catch (error) {
    if (isFilesError(error, "Missing", "WrongKind")) return undefined;
    if (isFilesError(error, "Unsafe")) throw new InstallFailedError(`${name} must be a regular file, not a link`);
    throw error;
  }
}
