/** The interface between the step runner and the actions that kruntimes implements itself. */
import type { AvailableArtifact } from "#workflows/step-runner/protocol.ts";

export interface ExecOptions {
  /** Defaults to the workspace. */
  readonly cwd?: string;
  /** Added to the step's environment. `undefined` removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Returns the program's output, up to 64 MiB for each stream, instead of writing it to the log. */
  readonly capture?: boolean;
  /** The program's standard input. Defaults to no input. */
  readonly input?: string | Uint8Array;
}

export interface ExecResult {
  /**
   * As in a shell, the code is 127 if the program was not found, and 128 plus the signal number if a signal ended it.
   */
  readonly code: number;
  /** Both are empty unless `capture` is set. */
  readonly stdout: string;
  readonly stderr: string;
}

/** The directories of a job. All paths are absolute. */
export interface JobDirectories {
  /** `GITHUB_WORKSPACE` */
  readonly workspace: string;
  /** The outermost parent of the workspace that belongs to the job. Defaults to the workspace. */
  readonly root?: string;
  /** `HOME`, which the job does not share with other jobs. */
  readonly home: string;
  /** The runner's files. An action can create subdirectories here, and they are deleted with the job. */
  readonly job: string;
  /** `RUNNER_TEMP` */
  readonly temp: string;
  /** `RUNNER_TOOL_CACHE`. Other jobs might use it at the same time, and it might not exist yet. */
  readonly toolCache: string;
}

/**
 * Everything that a built-in action can use. Changes to variables and to `PATH` also apply to the action's later `exec`
 * calls.
 */
export interface BuiltInContext {
  /** The version after the `@`, such as `v4` or `nightly`. */
  readonly ref: string;
  /** The step's `with`. The names are in lower case. */
  readonly inputs: Readonly<Record<string, string>>;
  /** Returns an input without surrounding whitespace, or an empty string if the step does not set it. */
  input(name: string): string;
  /**
   * The environment that a program of this step receives, including `PATH`, `GITHUB_*` and `KRUNTIME_ARTIFACTS_DIR`.
   */
  env(): Readonly<Record<string, string>>;
  readonly directories: JobDirectories;
  /**
   * The artifacts that the step can download. The paths are absolute, and the runner deletes the files when the step
   * ends.
   */
  readonly artifacts: readonly AvailableArtifact[];
  /** When the top-level run was created. Only set in a kruntimes workflow. */
  readonly runCreationTime?: string | undefined;
  /** The values that `main` saved with `saveState`. */
  readonly state: Readonly<Record<string, string>>;
  /** Aborts when the step times out or is cancelled. */
  readonly signal: AbortSignal;
  setOutput(name: string, value: string): void;
  exportVariable(name: string, value: string): void;
  addPath(directory: string): void;
  saveState(name: string, value: string): void;
  /** Hides a value in the rest of the job's log. */
  addMask(value: string): void;
  /** Writes text to the log. Workflow commands in the text have no effect. */
  log(text: string): void;
  /** Writes a warning annotation, which also appears in the summary of the run. */
  warning(message: string): void;
  /** Runs a program from the step's `PATH`, without a shell. A non-zero exit code does not throw. */
  exec(program: string, args: readonly string[], options?: ExecOptions): Promise<ExecResult>;
}

/** To fail the step, throw a `StepError`. */
export interface BuiltInAction {
  main(context: BuiltInContext): Promise<void>;
  /** Runs at the end of the job if `main` was started. */
  post?(context: BuiltInContext): Promise<void>;
  /** The condition for `post`. Defaults to `always()`. */
  readonly postIf?: string;
  /**
   * Set this if the action's outputs and variables never contain text from its inputs or from the repository, except
   * for validated versions. A script can then use them as commands, as in
   * `${{ steps.setup.outputs.python-path }} -m pip`.
   */
  readonly hasTrustedOutputs?: boolean;
}
