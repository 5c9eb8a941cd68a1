/** Installs a function's dependencies. The installer runs in the executor's container, like the function itself. */

import { type Files, isFilesError } from "#files/port.ts";
import type { Clock } from "#kube/ports.ts";
import { formatDuration } from "#util/duration.ts";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import type { Handler } from "../functions/handler.ts";
import type { CommandResult, WorkerStarter } from "../functions/worker-starter.ts";
import { installationDirectory, installOnce } from "./cache.ts";
import {
  type DependencyFiles,
  dependencyFiles,
  InstallFailedError,
  type InstallPlan,
  type Language,
  packagesIn,
} from "./files.ts";
import { planInstall } from "./plan.ts";

export interface InstallSettings {
  readonly timeoutMs: number;
  /** Everything besides the source's files that determines the result. Runs with equal values share an installation. */
  readonly identity: unknown;
}

export interface InstallDeps extends InstallSettings {
  readonly clock: Clock;
  readonly files: Files;
  readonly starter: Pick<WorkerStarter, "run" | "note">;
  readonly runUid: string;
  /** The source directory. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

const maxFileBytes = 8 * 1024 * 1024;

const languages: Partial<Record<Handler["program"], Language>> = { "worker.py": "python", "worker.mjs": "node" };

/**
 * Runs a worker with the packages in the directory that is its first argument. They come after the standard library and before the
 * image's packages. Unlike PYTHONPATH alone, this also processes their .pth files.
 */
const withPythonPackages = `
import sys
sys.path[:] = [entry for entry in sys.path if entry]
import os, runpy, site
packages, sys.argv = sys.argv[1], sys.argv[2:]
installed = [at for at, entry in enumerate(sys.path) if entry.endswith(("site-packages", "dist-packages"))]
sys.path.insert(min(installed, default=len(sys.path)), packages)
site.addsitedir(packages)
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [packages, os.environ.get("PYTHONPATH")]))
runpy.run_path(sys.argv[0], run_name="__main__")
`;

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
      const interpreter = [...handler.interpreter, "-c", withPythonPackages, packages];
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
  const { files, starter, runUid, identity, signal } = deps;
  const found: Record<string, string> = {};
  // A branch in the spec does not identify the files of a clone, but its commit does.
  for (const name of [...dependencyFiles[language], ".git/HEAD"]) {
    const text = await readText(deps, name);
    if (text !== undefined) found[name] = text;
  }
  const key = sha256(stableJson([language, identity, found])).slice(0, 32);
  const directory = installationDirectory(files, key);
  const plan = planInstall(language, found satisfies DependencyFiles, directory);
  if (plan === undefined) return undefined;
  const existed = await installOnce(files, { key, runUid }, () => install(plan, directory, deps), signal);
  if (existed) await starter.note(`The dependencies in ${plan.from} are already installed on this Pod.`);
  return directory;
}

async function install(preferred: InstallPlan, directory: string, deps: InstallDeps): Promise<void> {
  const { clock, files, starter, timeoutMs } = deps;
  let plan = preferred;
  const failed = (problem: string, { output }: CommandResult) =>
    new InstallFailedError(`could not install the dependencies in ${plan.from}: ${problem}${output && `\n${output}`}`);
  const late = new AbortController();
  const cancel = clock.after(timeoutMs, () => late.abort());
  async function run(
    command: readonly string[],
    workingDir: string,
    options = { quiet: false },
  ): Promise<CommandResult> {
    const signal = AbortSignal.any([deps.signal, late.signal]);
    const result = await starter.run(command, workingDir, signal, { ...options, installation: directory });
    deps.signal.throwIfAborted();
    if (!late.signal.aborted) return result;
    const advice = "check that the Pod can reach the package index, or increase mode.function.installTimeout";
    throw failed(`the installation took longer than ${formatDuration(timeoutMs)}; ${advice}`, result);
  }
  try {
    const { precondition } = preferred;
    if (precondition && !(await run(precondition.command, directory, { quiet: true })).isSuccess)
      plan = precondition.otherwise();
    await starter.note(`Installing the dependencies in ${plan.from}.`);
    const project = plan.needsCopy ? `${directory}/project` : deps.directory;
    if (project !== deps.directory) {
      const copy = await run(["cp", "-RP", deps.directory, project], directory);
      if (!copy.isSuccess) throw failed(`could not copy the source (${copy.how})`, copy);
    }
    for (const [name, text] of Object.entries(plan.write)) {
      await files.remove(`${directory}/${name}`);
      await files.writeFile(`${directory}/${name}`, Buffer.from(text));
    }
    let result = await run([...plan.tool, ...plan.args], project);
    if (!result.isSuccess && plan.retry !== undefined) {
      await starter.note(plan.retry.note);
      for (const args of plan.retry.steps) {
        result = await run([...plan.tool, ...args], project);
        if (!result.isSuccess) break;
      }
    }
    if (result.isSuccess) return;
    // The log must end with the installer's error, not with its version.
    const probe = await run([...plan.tool, "--version"], directory, { quiet: true });
    if (!probe.isSuccess) throw failed(plan.withoutTool, result);
    const advice = "check the names and versions of the packages, and that the Pod can reach the package index";
    throw failed(`${plan.name} failed with ${result.how}; ${advice}`, result);
  } finally {
    cancel();
  }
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
