/** One execution of a script or an action: its environment, its environment files and its workflow commands. */
import { appendFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import type { ExecOptions, ExecResult } from "../built-in.ts";
import { type CommandEffects, CommandProcessor, CommandStream } from "../command-stream.ts";
import { maxFileBytes, parseEnvironmentFile, parsePathFile } from "../environment-files.ts";
import type { StepRecord } from "../job-state.ts";
import { defaultVariables, type StepScope } from "../scope.ts";
import { StepError } from "../step-error.ts";
import { mapValues, outsideText, setMember, stringOf, type Text } from "../text.ts";
import { homeVariables, jvmHomeVariables, jvmTmpVariables } from "./homes.ts";
import type { Job } from "./job.ts";
import { runProcess } from "./process.ts";
import { toolchainVariables, withGlobalPackages } from "./toolchains.ts";

/** How a step can be stopped. */
export interface Deadline {
  readonly signal: AbortSignal;
  /**
   * Whether the runner enforces a timeout. Otherwise only the executor stops the step, and it signals every process
   * itself.
   */
  readonly hasTimeout: boolean;
}

const files = ["GITHUB_ENV", "GITHUB_OUTPUT", "GITHUB_PATH", "GITHUB_STATE", "GITHUB_STEP_SUMMARY"] as const;
const maxCapturedBytes = 64 * 1024 * 1024;
/** The exit code of timeout(1) after it has terminated its program. */
const timeoutExitCode = 124;
/** A shell adds 128 to the number of a signal, which is at most 64. Programs such as ssh use 255 for their own errors. */
const isSignalExitCode = (code: number): boolean => code > 128 && code <= 192;

export class Invocation implements CommandEffects {
  /** A private directory, which is deleted when the invocation ends. */
  readonly directory: string;
  /** Decides whether an output or a variable that this invocation sets is trusted. */
  origin: (name: string, value: string) => Text = (_, value) => outsideText(value);
  /**
   * What a script or a JavaScript action receives. Values from outside must not add entries to the environment files.
   */
  inputs: Text = [];
  /** Whether a workflow command or an environment file was invalid. */
  hasFailed = false;
  readonly #job: Job;
  readonly #record: StepRecord;
  readonly #deadline: Deadline;
  /** Evaluated again for each program, because a built-in action can export variables between two programs. */
  readonly #scope: () => StepScope;

  constructor(job: Job, record: StepRecord, scope: () => StepScope, deadline: Deadline) {
    this.#job = job;
    this.#record = record;
    this.#scope = scope;
    this.#deadline = deadline;
    this.directory = mkdtempSync(`${job.directories.temp}/_step_`);
    for (const name of files) writeFileSync(this.#pathOf(name), "");
  }

  /** The members of `github` that hold the paths of the environment files, such as `output`. */
  fileMembers(): Record<string, string> {
    return Object.fromEntries(files.map((name) => [name.slice("GITHUB_".length).toLowerCase(), this.#pathOf(name)]));
  }

  environment(): Record<string, string> {
    const { inherited, directories, runner, state, request, node } = this.#job;
    const scope = this.#scope();
    const hasOwnHomes = state.workspace !== undefined;
    const base = { ...inherited, ...(!request.native && toolchainVariables(directories, inherited)) };
    const env: Record<string, string> = {
      ...base,
      ...(hasOwnHomes && homeVariables(directories, base)),
      CI: "true",
      ...mapValues(scope.env, stringOf),
      // The executor finds the processes of a Run by these variables.
      ...Object.fromEntries(Object.entries(inherited).filter(([name]) => name.startsWith("KRUNTIME_"))),
      ...defaultVariables(scope, runner),
      ...Object.fromEntries(files.map((name) => [name, this.#pathOf(name)])),
      GITHUB_ACTIONS: "true",
      RUNNER_NODE: node,
    };
    const path = [...state.path, env.PATH ?? "/usr/local/bin:/usr/bin:/bin"].join(":");
    return {
      ...env,
      ...(hasOwnHomes && jvmHomeVariables(directories, env)),
      ...jvmTmpVariables(inherited, env),
      PATH: request.native ? path : withGlobalPackages(directories, path),
    };
  }

  async exec(program: string, args: readonly string[], options: ExecOptions = {}): Promise<ExecResult> {
    const job = this.#job;
    const variables = Object.entries({ ...this.environment(), ...options.env });
    const env = Object.fromEntries(
      variables.filter((variable): variable is [string, string] => variable[1] !== undefined),
    );
    const commands = new CommandProcessor(this, {
      debug: env.RUNNER_DEBUG === "1" || env.ACTIONS_STEP_DEBUG === "true",
      allowUnsecure: env.ACTIONS_ALLOW_UNSECURE_COMMANDS?.toLowerCase() === "true",
      outside: this.#outsideValues(),
    });
    const process = (line: string) => commands.process(line);
    const streams = { stdout: new CommandStream(process), stderr: new CommandStream(process) };
    const captured = { stdout: new Capture(), stderr: new Capture() };
    const code = await runProcess(program, args, {
      cwd: options.cwd ?? job.directories.workspace,
      env,
      input: options.input,
      signal: this.#deadline.signal,
      ownGroup: this.#deadline.hasTimeout,
      ...(!options.capture && { pipes: { spare: `${job.directories.job}/pipes`, temporary: this.directory } }),
      onOutput: (name, chunk) =>
        options.capture ? captured[name].add(chunk) : job.write(name, streams[name].push(chunk)),
    });
    const wasTerminated = this.#deadline.signal.aborted || isSignalExitCode(code) || code === timeoutExitCode;
    for (const name of ["stdout", "stderr"] as const) job.write(name, streams[name].end(wasTerminated));
    job.write("stdout", commands.finish());
    return { code, stdout: captured.stdout.text(program), stderr: captured.stderr.text(program) };
  }

  setOutput(name: string, value: string): void {
    setMember(this.#record.outputs, name, this.origin(name, value));
    this.#job.trackSecrets(value);
  }

  saveState(name: string, value: string): void {
    setMember(this.#record.saved, name, value);
  }

  exportVariable(name: string, value: string): void {
    // GitHub reports this as an error, but does not fail the step.
    if (name.toUpperCase() === "NODE_OPTIONS")
      this.#job.command("warning", "$GITHUB_ENV cannot set NODE_OPTIONS. Use env instead.");
    else this.#job.exportVariable(name, this.origin(name, value));
  }

  addPath(directory: string): void {
    if (directory !== "") this.#job.addPath(directory);
  }

  mask(value: string): void {
    this.#job.mask(value);
  }

  fail(message: string): void {
    this.hasFailed = true;
    this.#job.reportError(message);
  }

  /** Applies the environment files. As on GitHub, this also happens after a failure. */
  finish(): void {
    const outside = this.#outsideValues();
    const pairs = (apply: (name: string, value: string) => void) => (text: string, variable: string) => {
      for (const [name, value] of parseEnvironmentFile(text, variable, outside)) apply(name, value);
    };

    this.#apply("GITHUB_ENV", pairs(this.exportVariable.bind(this)));
    this.#apply("GITHUB_OUTPUT", pairs(this.setOutput.bind(this)));
    this.#apply("GITHUB_STATE", pairs(this.saveState.bind(this)));
    this.#apply("GITHUB_PATH", (text) => {
      for (const line of parsePathFile(text, outside)) this.addPath(line);
    });
    this.#apply("GITHUB_STEP_SUMMARY", (text) => {
      const target = this.#job.inherited.KRUNTIME_STEP_SUMMARY;
      if (target !== undefined) appendFileSync(target, text.endsWith("\n") ? text : `${text}\n`);
    });
    rmSync(this.directory, { recursive: true, force: true });
  }

  #apply(variable: (typeof files)[number], apply: (text: string, variable: string) => void): void {
    const path = this.#pathOf(variable);
    const stats = statSync(path, { throwIfNoEntry: false });
    if (!stats?.isFile() || stats.size === 0) return;

    const tooLarge = `$${variable} has ${stats.size} bytes, but the limit is ${maxFileBytes}. Use an artifact for large data.`;
    try {
      if (stats.size <= maxFileBytes) apply(readFileSync(path, "utf8"), variable);
      else if (variable === "GITHUB_STEP_SUMMARY") this.#job.warn(tooLarge);
      else this.fail(tooLarge);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;

      this.fail(error.message);
    }
  }

  #outsideValues(): string[] {
    return this.inputs.filter(({ trusted }) => !trusted).map(({ value }) => value);
  }

  #pathOf(variable: string): string {
    return `${this.directory}/${variable.toLowerCase()}`;
  }
}

class Capture {
  readonly #chunks: Buffer[] = [];
  #bytes = 0;

  add(chunk: Buffer): void {
    this.#bytes += chunk.length;
    if (this.#bytes <= maxCapturedBytes) this.#chunks.push(chunk);
  }

  text(program: string): string {
    if (this.#bytes > maxCapturedBytes) throw new StepError(`${program} printed more than 64 MiB`);
    return Buffer.concat(this.#chunks).toString();
  }
}
