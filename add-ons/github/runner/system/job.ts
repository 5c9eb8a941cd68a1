/** The files and the environment of the job that a step belongs to. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { StepRequest } from "#workflows/step-runner/protocol.ts";
import type { JobDirectories } from "../built-in.ts";
import { formatCommand, plainLines } from "../commands.ts";
import { emptyJobState, type JobState } from "../job-state.ts";
import { entry } from "../run-outputs.ts";
import { eventPath, type JobFacts } from "../scope.ts";
import { type Environment, secretParts, secretValues, secretVariables } from "../secrets.ts";
import { memberOf, setMember, stringOf, type Text } from "../text.ts";
import { hashFiles } from "./glob.ts";
import { nodeLauncher } from "./toolchains.ts";

export type Output = (stream: "stdout" | "stderr", data: string | Uint8Array) => void;

export class Job implements JobFacts {
  readonly request: StepRequest;
  readonly state: JobState;
  readonly directories: JobDirectories;
  /** The directory of the job's PersistentWorkspace, which contains `GITHUB_WORKSPACE`. */
  readonly root: string;
  readonly secrets: Readonly<Record<string, string>>;
  readonly runner: Readonly<Record<string, string>>;
  /** The environment of the Run, without the variables that hold secrets. */
  readonly inherited: Readonly<Record<string, string>>;
  /** A program that starts the Node.js of kruntimes. */
  readonly node: string;
  readonly write: Output;
  /** The warnings for the summary of the run. */
  readonly warnings: string[] = [];
  /** The first error, which usually causes any others. */
  error: string | undefined;

  constructor(request: StepRequest, env: Environment, write: Output) {
    const { HOME: home = "", GITHUB_WORKSPACE: root = process.cwd() } = env;
    const job = `${home}/.github`;
    const stored = readState(job);
    const state = stored ?? newState(request);
    const workspace = state.workspace === undefined ? root : `${root}/${state.workspace}`;
    const hidden = secretVariables(request.secrets);
    const visible = Object.entries(env).filter(([name, value]) => value !== undefined && !hidden.includes(name));
    this.request = request;
    this.write = write;
    this.root = root;
    this.state = request.native ? { ...state, env: {}, path: [] } : state;
    this.inherited = {
      ...(Object.fromEntries(visible) as Record<string, string>),
      ...(!request.native && variablesOfVersion1(state, env)),
      GITHUB_WORKSPACE: workspace,
      KRUNTIME_WORKSPACE: workspace,
    };
    this.secrets = secretValues(request.secrets, env);
    this.directories = {
      workspace,
      root,
      home,
      job,
      temp: `${job}/temp`,
      toolCache: env.RUNNER_TOOL_CACHE ?? `${job}/tools`,
    };
    const isDebugging = [
      env.RUNNER_DEBUG,
      memberOf(request.contexts.vars, "ACTIONS_STEP_DEBUG"),
      this.secrets.ACTIONS_STEP_DEBUG,
    ];
    this.runner = {
      name: "kruntimes",
      os: "Linux",
      arch: process.arch.toUpperCase(),
      environment: "self-hosted",
      temp: this.directories.temp,
      tool_cache: this.directories.toolCache,
      workspace: state.workspace === undefined ? root : dirname(workspace),
      ...(isDebugging.some((value) => value === "1" || value === "true") && { debug: "1" }),
    };
    this.#createFiles(stored === undefined);
    this.node = nodeLauncher(this.directories);
  }

  readonly hashFiles = (patterns: readonly string[]): string => hashFiles(patterns, this.directories);

  /** Replaces the file in one step, because the runner can be killed at any time. */
  save(): void {
    const path = `${this.directories.job}/state.json`;
    writeFileSync(`${path}.new`, JSON.stringify(this.state), { mode: 0o600 });
    renameSync(`${path}.new`, path);
  }

  log(text: string): void {
    this.write("stdout", plainLines(text));
  }

  command(name: "add-mask" | "warning", data: string): void {
    this.write("stdout", formatCommand(name, data));
  }

  /** Reports a difference from GitHub, both in the log and in the summary of the run. */
  warn(message: string): void {
    this.warnings.push(message);
    this.command("warning", message);
  }

  reportError(message: string): void {
    this.error ??= message;
    this.write("stdout", formatCommand("error", message));
  }

  exportVariable(name: string, value: Text): void {
    setMember(this.state.env, name, value);
    this.trackSecrets(stringOf(value));
    this.#shareWithScripts("KRUNTIME_ENV", entry(name, stringOf(value)));
  }

  addPath(directory: string): void {
    this.state.path = [directory, ...this.state.path.filter((other) => other !== directory)];
    this.#shareWithScripts("KRUNTIME_PATH", `${directory}\n`);
  }

  mask(value: string): void {
    if (!this.state.masks.includes(value)) this.state.masks.push(value);
  }

  /** Remembers the secrets in a value that later steps can read, so that those steps do not publish them as outputs. */
  trackSecrets(value: string): void {
    for (const part of secretParts(this.#privateValues)) if (value.includes(part)) this.mask(part);
  }

  get #privateValues(): string[] {
    return Object.entries(this.request.secrets)
      .filter(([, source]) => !("isPublic" in source))
      .map(([name]) => this.secrets[name] ?? "");
  }

  /** The strings that must not appear in the status of a Run. */
  get sensitive(): string[] {
    return secretParts([...this.#privateValues, ...this.state.masks]);
  }

  /** In a native workflow, the next step is a plain script that reads the agent's files. */
  #shareWithScripts(variable: string, text: string): void {
    const path = this.inherited[variable];
    if (this.request.native && path !== undefined) appendFileSync(path, text);
  }

  #createFiles(isFirstStep: boolean): void {
    const { job, temp, workspace } = this.directories;
    // A step might have deleted them.
    for (const directory of [workspace, temp, `${job}/tmp`]) mkdirSync(directory, { recursive: true });
    if (!isFirstStep) return;

    writeFileSync(eventPath(this.directories), JSON.stringify(this.request.contexts.github.event ?? {}, null, 2));
    // Without this file, a package.json in a parent directory could turn the scripts of actions into ES modules.
    writeFileSync(`${job}/package.json`, "{}\n");
  }
}

function readState(directory: string): JobState | undefined {
  try {
    return JSON.parse(readFileSync(`${directory}/state.json`, "utf8"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return undefined;
  }
}

/**
 * Reads stored data: a job that was set up before release 0.2.0 has no `workspace`, and no toolchains in its home. In a
 * local run, such a job uses the user's Rust toolchains.
 */
function variablesOfVersion1({ workspace }: JobState, { RUNNER_USER_HOME: home, RUSTUP_HOME }: Environment) {
  const usesUserHome = workspace === undefined && home !== undefined && RUSTUP_HOME === undefined;
  return usesUserHome && existsSync(`${home}/.rustup`) && { RUSTUP_HOME: `${home}/.rustup` };
}

/**
 * As on GitHub, the workspace is `NAME/NAME`, so that its name is the repository's name and its parent belongs to the
 * job.
 */
function newState({ native, task, contexts }: StepRequest): JobState {
  if (native || task.phase !== "setup") return emptyJobState();

  const name = /\/(\w[\w.-]{0,99})$/.exec(String(contexts.github.repository))?.[1] ?? "repository";
  return { ...emptyJobState(), workspace: `${name}/${name}` };
}
