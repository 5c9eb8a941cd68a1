import type { DownloadFiles } from "#sdk/artifacts/download.ts";
import type { Connection } from "#sdk/cluster/connection.ts";
import type { CopyFiles } from "#sdk/local-files.ts";
import type { Cancel, Clock, Logger, Random } from "#system/ports.ts";

/** An output stream, such as standard output or standard error. */
export interface Output {
  /**
   * Strings are sanitized, because they can contain untrusted text: only krt's own colors may control the terminal.
   * Pass bytes to write data unchanged, such as program output, machine-readable data or cursor movements.
   */
  write(text: string | Uint8Array): void;
  /** Whether the stream is a terminal that supports redrawing. */
  readonly isTerminal: boolean;
  readonly color: boolean;
  /** The size in characters, or a typical terminal size if it is unknown. */
  columns(): number;
  rows(): number;
  onResize(listener: () => void): Cancel;
}

/** Read access to the file system. Methods throw Node errors with a `code`, or InputTooLargeError. */
export interface InputFiles {
  /** Returns the names in a directory, or undefined if the path is not a directory. */
  list(path: string): Promise<readonly string[] | undefined>;
  read(path: string): Promise<Uint8Array>;
  /** Reads all of standard input. */
  readInput(): Promise<Uint8Array>;
  /**
   * Whether standard input is a file or a pipe. This consumes no input, so a shell loop that reads it is not affected.
   */
  hasInput(): boolean;
  /** Returns information about the Git repository that contains a file. */
  repositoryOf(path: string): Promise<Repository>;
  /** Returns the paths in which a working tree differs from a remote branch, or no paths if there is no such branch. */
  changedFiles(directory: string, since: "upstream" | "default-branch"): Promise<readonly string[]>;
  /** Downloads a branch, tag or commit of the repository `OWNER/NAME`, unless a recent copy exists. */
  download(server: string, repository: string, ref: string): Promise<Download>;
  /** Returns the directory in which {@link download} keeps the repositories of a server. */
  downloadDirectory(server: string): string;
  /** Whether a program is on the `PATH`. */
  hasProgram(name: string): boolean;
}

export type Download = { readonly directory: string } | { readonly error: string };

/** The Git repository that contains a file. */
export interface Repository {
  /** The absolute path of the repository root, or the file's directory if it is not in a repository. */
  readonly directory: string;
  /** The commit, and the branch if one is checked out. */
  readonly sha?: string;
  readonly branch?: string;
  /** A tag that points at the commit. */
  readonly tag?: string;
  readonly commit?: {
    readonly message: string;
    readonly author: { readonly name: string; readonly email: string };
    readonly timestamp: string;
    readonly parent?: string;
  };
  /** The latest commit that is also on the default branch. */
  readonly baseSha?: string;
  /** The default branch of `origin`, or else main or master if one exists. */
  readonly defaultBranch?: string;
  /** The URL of `origin`. Credentials are removed, because the URL is stored in objects. */
  readonly origin?: string;
}

/** Standard input as a stream, from a terminal or another program. */
export interface Input {
  readonly isTerminal: boolean;
  /**
   * Opens the stream, which can be read only once.
   * @param raw on a terminal, delivers every key press immediately, including Ctrl-C
   */
  open(raw: boolean): { readonly bytes: AsyncIterable<Uint8Array>; close(): void };
}

/** The state directories of temporary clusters. */
export interface StateDirectories {
  /** Creates an empty directory that only its owner can read. Its path is short enough for the sockets inside it. */
  make(): Promise<string>;
  remove(path: string): Promise<void>;
  /** Removes the directory synchronously if the process exits abruptly, for example after a second Ctrl-C. */
  removeOnAbruptExit(path: string): Cancel;
}

/** The log of the components of a cluster in this process. */
export interface LogFile {
  readonly logger: Logger;
  /** Returns the last lines of the file. */
  tail(lines: number): readonly string[];
  close(): void;
}

/** Selects a cluster. */
export interface ConnectChoice {
  /** `--kubeconfig`. Defaults to the files in `$KUBECONFIG`, and then `~/.kube/config`. */
  readonly file?: string | undefined;
  /** `--context`. Defaults to the current context. */
  readonly context?: string | undefined;
  /** Called with each warning from the cluster. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** Manages the processes and directories of local clusters. */
export interface Machine {
  /** Creates the directory if needed, readable only by its owner. @returns its real path @throws CliError */
  makeDirectory(path: string): Promise<string>;
  /** Starts `krt` with these arguments as a detached process, and appends its output to a file. */
  spawn(args: readonly string[], logFile: string): { readonly pid: number; readonly ended: Promise<string> };
  /** Returns false if the process no longer exists. */
  signal(pid: number, name: "SIGTERM" | "SIGKILL"): boolean;
  isAlive(pid: number): boolean;
  /**
   * Kills the process of one container of a Pod, as a crash would.
   * @param component what the container runs: `agent` or `executor`
   * @returns how many processes were killed
   */
  crash(podUid: string, component: string): Promise<number>;
}

/** All external dependencies of the commands. */
export interface Environment {
  readonly out: Output;
  readonly err: Output;
  readonly files: InputFiles;
  readonly input: Input;
  readonly copies: CopyFiles;
  readonly stateDirectories: StateDirectories;
  /**
   * Opens a log file.
   * @param verbose whether the log goes to standard error, too
   */
  openLogFile(path: string, verbose: boolean): Promise<LogFile>;
  readonly clock: Clock;
  readonly random: Random;
  /** Aborted by the first Ctrl-C, by SIGTERM or SIGHUP, or when the output stream is closed. */
  readonly interrupted: AbortSignal;
  /**
   * Calls the listener on the second Ctrl-C, which otherwise exits the process immediately. With `suspendsGracePeriod`,
   * the time that a command has to exit starts only when the listener is removed.
   */
  onSecondInterrupt(listener: () => void, options?: { readonly suspendsGracePeriod?: boolean }): Cancel;
  /**
   * Prompts the user on the terminal, and resolves with the line that they type.
   * @returns undefined if there is no terminal, the input ends, or the signal is aborted
   */
  ask(question: string, signal?: AbortSignal): Promise<string | undefined>;
  /** The environment variables of this process. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly platform: NodeJS.Platform;
  /** How the command was called: `krt`, or `kubectl krt` as a plug-in. */
  readonly invokedAs: string;
  /** @throws CliError if no kubeconfig identifies a cluster */
  connect(choice: ConnectChoice): Promise<Connection>;
  /** Returns the context names in the selected kubeconfig. */
  contexts(file: string | undefined): Promise<readonly string[]>;
  readonly downloads: DownloadFiles;
  /** Opens a URL in the user's browser, if one is available. */
  openInBrowser(url: string): void;
  readonly machine: Machine;
  /** Version of this installation. */
  readonly version: string;
  /** The command that starts a server component of this installation. */
  readonly entry: readonly string[];
}
