/** Runs the commands that fill one Python installation. */
import { posix } from "node:path";
import type { InstallCommandResult } from "../commands.ts";
import type { InstallContext } from "../context.ts";
import { InstallFailedError } from "../errors.ts";
import { commandFailure, type Installer, type InstallerCommand } from "../installer.ts";
import { type Cause, diagnose } from "./failures.ts";
import { programs } from "./gen/programs.gen.ts";
import { plainUrl, wordsOf } from "./indexes.ts";
import type { Interpreter } from "./interpreter.ts";
import type { Planned } from "./plan.ts";
import type { Step, Tool } from "./plan-types.ts";
import type { Summary } from "./summary.ts";

export interface PythonContext extends InstallContext {
  readonly interpreter: Interpreter;
  readonly plan: Planned;
}

/** A tool of the image, or a tool that has its own installation. */
export interface ToolCommand {
  readonly path: string;
  readonly installation?: string;
}

export class StepFailedError extends InstallFailedError {
  readonly kind: Cause;

  constructor(kind: Cause, message: string) {
    super(message);
    this.kind = kind;
  }
}

export const firstLineOf = ({ message }: Error): string => message.split("\n", 1)[0] ?? "";

export interface StepOptions {
  /** For messages. */
  readonly subject: string;
  readonly tool?: ToolCommand | undefined;
  readonly environment?: string;
  readonly env?: InstallerCommand["env"];
  readonly readOnlyPaths?: readonly string[];
  /** Directories to copy first. */
  readonly copies?: readonly (readonly [from: string, to: string])[];
}

const installerVariables = {
  // Without setuptools in the environment, the older ways to build a package do not work.
  PIP_USE_PEP517: "1",
  PIP_NO_INPUT: "1",
  PIP_PROGRESS_BAR: "off",
  PIP_ROOT_USER_ACTION: "ignore",
  PIP_DISABLE_PIP_VERSION_CHECK: "1",
  UV_PYTHON_DOWNLOADS: "never",
  PDM_CHECK_UPDATE: "false",
  POETRY_KEYRING_ENABLED: "false",
  PIPENV_VERBOSITY: "-1",
};

/** Not every tool reports that the version of Python is the cause. */
const mayDependOnPython: readonly Cause[] = ["python", "missing", "conflict", "build", "unknown"];

/** The bytecode is written at the end, for every tool. */
export const pipInstallOptions: readonly string[] = ["--no-compile", "--no-warn-script-location"];

export class PythonInstaller {
  readonly directory: string;
  readonly scratch: string;
  /** The virtual environment. */
  readonly environment: string;
  /** The files of the source that the installer can see. */
  readonly project: string;
  readonly #context: PythonContext;
  readonly #installer: Installer;

  constructor(context: PythonContext, installer: Installer) {
    this.directory = installer.directory;
    this.scratch = installer.scratch;
    this.environment = `${installer.directory}/venv`;
    this.project = `${installer.directory}/project`;
    this.#context = context;
    this.#installer = installer;
  }

  /** @throws StepFailedError */
  async step({ tool, args, output, input }: Step, options: StepOptions): Promise<void> {
    const isInstall = tool === "pip" && args[0] === "install";
    const command = { tool: tool === "pip" ? null : [options.tool?.path ?? tool], output: output ?? null, input };
    await this.#inEnvironment(tool, { ...command, args: [...args, ...(isInstall ? pipInstallOptions : [])] }, options);
  }

  /** Runs a program with the interpreter of the virtual environment. */
  async program(name: keyof typeof programs, request: unknown, options: StepOptions): Promise<void> {
    const tool = [`${this.environment}/bin/python`, "-c", programs[name]];
    await this.#inEnvironment("pip", { tool, args: [JSON.stringify(request)], output: null }, options);
  }

  /**
   * The setup.py of an extension can import a package of the image, such as NumPy, without requiring it.
   *
   * @param install runs pip with further arguments
   */
  async orWithImagePackages(
    options: StepOptions,
    install: (args: string[], options: StepOptions) => Promise<void>,
  ): Promise<void> {
    const { interpreter, note } = this.#context;
    try {
      await install([], options);
    } catch (error) {
      const lacksModule =
        error instanceof StepFailedError &&
        error.kind === "build" &&
        /No module named|Cannot import/.test(error.message);
      if (!lacksModule || interpreter.imagePackages.length === 0) throw error;

      await note("A build did not find a module, so it runs again with the packages of the image.");
      const env = { ...options.env, PYTHONPATH: interpreter.imagePackages.join(":") };
      await install(["--no-build-isolation"], { ...options, env });
    }
  }

  async createEnvironment(subject: string): Promise<void> {
    await this.#inEnvironment("python3", { tool: ["true"], args: [], output: null }, { subject });
  }

  /** @throws StepFailedError */
  async run(name: string, subject: string, command: InstallerCommand): Promise<InstallCommandResult> {
    const result = await this.#installer.run(command);
    if (result.isSuccess) return result;

    const { cause, explanation } = diagnose(result.output);
    const { version, path } = this.#context.interpreter;
    const advice = "To choose another, put its version in .python-version, and use a Runtime whose image has it";
    const detail = mayDependOnPython.includes(cause)
      ? `${explanation}. The installer used Python ${version} (${path}). ${advice}`
      : explanation;
    throw new StepFailedError(
      cause,
      commandFailure(subject, `${name} failed with ${result.how}: ${detail}`, result).message,
    );
  }

  /** Runs one of the programs that complete an installation. */
  async complete(name: "add_image.py" | "seal_installation.py", request: unknown): Promise<void> {
    const args = [this.#context.interpreter.path, "-c", programs[name], JSON.stringify(request)];
    await this.run(name, "the dependencies", { args });
  }

  /** @param remove directories of `site-packages` that only the installer needed */
  async seal(summary: Pick<Summary, "usesTool" | "notes">, remove: readonly string[] = []): Promise<void> {
    await this.complete("seal_installation.py", { summary, remove });
    // Other projects with the same dependencies can read the installation.
    await this.#context.deps.files.remove(this.project);
  }

  async #inEnvironment(name: string, command: object, options: StepOptions): Promise<void> {
    const { interpreter, plan, deps } = this.#context;
    const { subject, tool, environment = this.environment, copies = [], readOnlyPaths = [] } = options;
    const directory = posix.join(this.project, plan.directory);
    await deps.files.makeDirectory(directory);

    const { env, unset } = indexVariables(interpreter, name === plan.tool?.name ? plan.tool : undefined);
    const request = { ...command, environment, directory, copies, unset, pip: interpreter.pip ?? null };
    await this.run(name, subject, {
      args: [interpreter.path, "-c", programs["run_installer.py"], JSON.stringify(request)],
      env: { ...installerVariables, XDG_CACHE_HOME: `${this.scratch}/cache`, ...env, ...options.env },
      readOnlyPaths: [...readOnlyPaths, ...(tool?.installation ? [tool.installation] : [])],
    });
  }
}

/** Makes a tool use pip's mirror in place of PyPI, but never in place of the project's own index. */
function indexVariables({ pipSettings, uvIndexes }: Interpreter, tool: Tool | undefined) {
  if (tool === undefined) return { env: {}, unset: [] };

  const { mirrorVariable, indexes, name } = tool;
  const own = new Set(indexes.map(plainUrl));
  const [mirror] = wordsOf(pipSettings["index-url"]);
  const hasUvIndex = name === "uv" && uvIndexes.length > 0;
  const keepsUvIndex = mirrorVariable !== undefined || uvIndexes.some((url) => own.has(plainUrl(url)));
  // If pip has the project's index, its URL has the credentials.
  const variable = mirrorVariable ?? (name === "uv" && own.has(plainUrl(mirror ?? "")) ? "UV_INDEX_URL" : undefined);

  return {
    env: {
      ...(variable && mirror && !hasUvIndex && { [variable]: mirror }),
      ...(pipSettings.cert && { PIP_CERT: pipSettings.cert }),
    },
    unset: [
      // Pipenv would prefer these to the project's sources.
      ...["PIP_INDEX_URL", "PIP_EXTRA_INDEX_URL"],
      ...(hasUvIndex && !keepsUvIndex ? ["UV_DEFAULT_INDEX", "UV_INDEX_URL"] : []),
      ...(mirrorVariable === undefined ? ["PDM_PYPI_URL"] : []),
    ],
  };
}
