/** Gives a job or a function its own node_modules, and runs the project's scripts there. */

import { formatDuration } from "#util/duration.ts";
import { sha256 } from "#util/hash.ts";
import { type Command, type InstallCommandResult, InstallCommands } from "../commands.ts";
import { InstallFailedError } from "../errors.ts";
import { commandFailure, installTimeoutMs } from "../installer.ts";
import { writeFiles } from "../source.ts";
import { type HelperAction, helperCommand } from "./helper.ts";
import { type NodeProject, obtainPackages } from "./installation.ts";
import { inFolder } from "./packages.ts";
import { toolSettings, toolVariables } from "./tools.ts";

class OwnScriptError extends InstallFailedError {}

/** Returns the variables with which the tool works outside the installer. */
export function jobVariables({ context, plan }: NodeProject): Record<string, string> {
  const { variables, attempt, isFunction } = context;
  // Yarn does not start if its settings refer to a variable that only the installer has.
  const blanks = plan.settingsVariables.filter((name) => Object.hasOwn(variables.env, name)).map((name) => [name, ""]);
  return { ...Object.fromEntries(blanks), ...toolVariables(plan.tool, attempt.layout.home, isFunction) };
}

export class Setup {
  readonly #project: NodeProject;
  readonly #commands: InstallCommands;

  constructor(project: NodeProject) {
    this.#project = project;
    this.#commands = new InstallCommands(project.context, `node-${sha256(project.context.directory).slice(0, 32)}`);
  }

  async forJob(): Promise<void> {
    const { directory } = this.#project.context;
    await this.#commands.endLeftovers();
    await this.#build(await obtainPackages(this.#project, "default"), directory);
  }

  /** @param installation has the production packages */
  async forFunction(installation: string): Promise<void> {
    const { context, plan } = this.#project;
    await this.#commands.endLeftovers();
    if (plan.scripts.length === 0) return this.#build(installation, context.directory);

    // The scripts run in a copy, because another installation can still need the unchanged source.
    const directory = `${context.attempt.layout.attemptDirectory}/node-project`;
    try {
      await this.#copySource(directory);
      await this.#build(installation, directory);
    } catch (error) {
      if (!(error instanceof OwnScriptError && plan.hasDevelopment)) throw error;

      await context.note("Trying again with the development dependencies, which a script in package.json may need.");
      const development = await obtainPackages(this.#project, "development");
      await this.#copySource(directory);
      await this.#build(development, directory);
      await this.#helper("subtract", development, { directory });
      await this.#helper("clone", installation, { directory, keeps: true });
    }
    await this.#helper("link", installation, { directory, target: context.directory });
  }

  async #copySource(directory: string): Promise<void> {
    const { deps, source } = this.#project.context;
    await deps.files.remove(directory);
    await deps.files.makeDirectory(directory);
    await source.unpack(directory);
  }

  async #build(installation: string, directory: string): Promise<void> {
    const { context, plan } = this.#project;
    const { files } = context.deps;
    const { home } = context.attempt.layout;
    await context.announce();
    await writeFiles(files, toolSettings(plan.tool, home), home);
    await this.#helper("clone", installation, { directory });
    if (plan.scripts.length === 0) return;

    await writeFiles(files, plan.scriptManifests.replaced, directory);
    try {
      await this.#runScripts(installation, directory);
    } finally {
      await writeFiles(files, plan.scriptManifests.original, directory);
    }
    await this.#helper("refresh", installation, { directory });
  }

  async #runScripts(installation: string, directory: string): Promise<void> {
    const { context, plan } = this.#project;
    // A function has only one set of variables, which its own code can read anyway.
    const env = { ...jobVariables(this.#project), ...(context.isFunction && context.variables.env) };
    for (const [index, { folder, name, args }] of plan.scripts.entries()) {
      // The script can use what the scripts of other packages have built.
      if (index > 0 && plan.scripts[index - 1]?.folder !== folder)
        await this.#helper("refresh", installation, { directory });

      const script = `the ${name} script in ${inFolder(folder, "package.json")}`;
      await context.note(`Running ${script}.`);
      const result = await this.#run(script, { args, env, workingDir: inFolder(directory, folder) });
      if (!result.isSuccess) {
        const { message } = commandFailure(
          "the project",
          `${script} failed with ${result.how}; see its output`,
          result,
        );
        throw new OwnScriptError(message);
      }
    }
  }

  async #helper(action: HelperAction, installation: string, request: object): Promise<void> {
    const { context, plan } = this.#project;
    const { attemptDirectory, home } = context.attempt.layout;
    const { PATH } = context.variables.env;
    const complete = { installation, home, commandFiles: plan.commandFiles, ...request };
    const result = await this.#run("copying the packages", {
      ...(await helperCommand(context.deps.files, attemptDirectory, action, complete)),
      env: PATH === undefined ? {} : { PATH },
      workingDir: attemptDirectory,
      readOnlyPaths: [installation],
    });
    if (!result.isSuccess) throw commandFailure(plan.description, `copying them failed with ${result.how}`, result);
  }

  /** @param subject names the command if it times out */
  async #run(subject: string, command: Command): Promise<InstallCommandResult> {
    const { context, toolchain } = this.#project;
    const { deps, base, attempt, signal, isFunction } = context;
    const timeoutMs = installTimeoutMs(context);
    const timeout = new AbortController();
    const cancel = deps.clock.after(timeoutMs, () => timeout.abort());
    const complete = {
      ...command,
      pathPrefix: toolchain.path.join(":"),
      allowedPaths: base.allowedPaths ?? [],
      readOnlyPaths: [...toolchain.readOnlyPaths, ...(command.readOnlyPaths ?? [])],
      platformEnv: { HOME: attempt.layout.home, TMPDIR: attempt.layout.tmp, ...command.platformEnv },
    };
    const result = await this.#commands.run(complete, AbortSignal.any([signal, timeout.signal])).finally(cancel);
    if (!timeout.signal.aborted) return result;

    const field = isFunction ? "mode.function.installTimeout" : "install.timeout";
    const problem = `${subject} took longer than ${formatDuration(timeoutMs)}; increase ${field}`;
    throw commandFailure("the project", problem, result);
  }
}
