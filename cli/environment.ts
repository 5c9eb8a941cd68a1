import type { Cancel, Clock, Logger, Random } from "#kube/ports.ts";
import type { DownloadFiles } from "#sdk/artifacts/download.ts";
import type { Connection } from "#sdk/cluster/connection.ts";

/** One of the streams that people read. */
export interface Output {
  /**
   * Text for people, in which nothing but our own colors steers a terminal: some of its words are always of others. What is to go
   * out as it is (output of programs, data for other programs, what moves the cursor) comes as bytes.
   */
  write(text: string | Uint8Array): void;
  /** Whether somebody watches a terminal that can be redrawn. */
  readonly isTerminal: boolean;
  readonly color: boolean;
  /** Size in characters; what a common terminal has where nobody knows. */
  columns(): number;
  rows(): number;
  onResize(listener: () => void): Cancel;
}

/** What of the file system the commands read. Errors are of Node, with `code`. */
export interface InputFiles {
  /** Names in a directory; undefined when the path is no directory. */
  list(path: string): Promise<readonly string[] | undefined>;
  read(path: string): Promise<Uint8Array>;
  /** Everything that comes through standard input. */
  readInput(): Promise<Uint8Array>;
  /** Whether a file or another program is behind standard input; nothing of it is read, so a loop over its lines goes on. */
  hasInput(): boolean;
  /** What git knows of the sources that a file belongs to. */
  repositoryOf(path: string): Promise<Repository>;
  /** The directory with the source of an action, `OWNER/REPOSITORY[/PATH]@REF`; undefined where it cannot be had. */
  actionSource(uses: string, server: string): Promise<string | undefined>;
}

/** The sources around a file. */
export interface Repository {
  /** Their first directory, absolute; that of the file itself where git knows none. */
  readonly directory: string;
  /** Commit, and branch where one is checked out. */
  readonly sha?: string;
  readonly branch?: string;
  /** The one that `origin` names, else main or master where there is one. */
  readonly defaultBranch?: string;
  /** Address of `origin`, without a password or token: it is written into objects. */
  readonly origin?: string;
}

/** Standard input while somebody types, or another program writes. */
export interface Input {
  readonly isTerminal: boolean;
  /**
   * Takes what comes, to be read once.
   * @param raw every key as it is pressed, Ctrl-C too; only of a terminal
   */
  open(raw: boolean): { readonly bytes: AsyncIterable<Uint8Array>; close(): void };
}

/** Files that are copied from and to sessions. Errors are of Node, with `code`. */
export interface CopyFiles {
  /** Returns undefined if nothing is there. With `keep`, a link is `Other`, like a pipe, a socket or a device. */
  kind(path: string, links?: "follow" | "keep"): Promise<"File" | "Directory" | "Other" | undefined>;
  /** Returns the path of a directory without links, and its sorted entries. `validName` is false for a name that is not UTF-8. */
  list(path: string): Promise<{
    readonly realPath: string;
    readonly entries: readonly { readonly name: string; readonly validName: boolean }[];
  }>;
  read(path: string): AsyncIterable<Uint8Array>;
  /** Returns the permission bits, or undefined on a system that has none. */
  mode(path: string): Promise<number | undefined>;
  /** Writes a file atomically. If the path is a link to a file, that file is replaced. */
  write(path: string, content: AsyncIterable<Uint8Array>, mode: number): Promise<void>;
  makeDirectory(path: string): Promise<void>;
}

/** The directories in which temporary clusters keep everything. */
export interface StateDirectories {
  /** Makes an empty one, readable by its owner only, with a path that is short enough for the sockets below it. */
  make(): Promise<string>;
  remove(path: string): Promise<void>;
  /** Removes it at once and without waiting, should the process be ended by a second Ctrl-C. */
  removeOnAbruptExit(path: string): Cancel;
}

/** The log of the components of a cluster in this process. */
export interface LogFile {
  readonly logger: Logger;
  /** The last lines, as they stand in the file. */
  tail(lines: number): readonly string[];
  close(): void;
}

/** Which cluster is meant. */
export interface ConnectChoice {
  /** `--kubeconfig`; default the files of `$KUBECONFIG`, then `~/.kube/config`. */
  readonly file?: string | undefined;
  /** `--context`; default the current one. */
  readonly context?: string | undefined;
  /** Told what the cluster warns of. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** The processes of this machine that local clusters consist of. */
export interface Machine {
  /** Makes a directory if there is none, readable by its owner only. @returns its real path @throws CliError */
  makeDirectory(path: string): Promise<string>;
  /** Starts `krt` with these arguments in a process that outlives this one; its output goes to the end of a file. */
  spawn(args: readonly string[], logFile: string): { readonly pid: number; readonly ended: Promise<string> };
  /** False when there is no such process any more. */
  signal(pid: number, name: "SIGTERM" | "SIGKILL"): boolean;
  isAlive(pid: number): boolean;
  /**
   * Kills the process of one container of a Pod, as a crash would.
   * @param component what the container runs: `agent` or `executor`
   * @returns how many processes were killed
   */
  crash(podUid: string, component: string): Promise<number>;
}

/** Everything that the commands take from the world. */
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
  /** Aborted by the first Ctrl-C (or SIGTERM, SIGHUP, or a reader of our output that went away). */
  readonly interrupted: AbortSignal;
  /** Calls at the second Ctrl-C, which otherwise ends the process at once. */
  onSecondInterrupt(listener: () => void): Cancel;
  /**
   * Asks a person on the terminal, and resolves with the line that was typed.
   * @returns undefined where nobody can be asked, at the end of the input, and when the signal is aborted
   */
  ask(question: string, signal?: AbortSignal): Promise<string | undefined>;
  /** Variables of this process. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** How the command was called: `krt`, or `kubectl krt` as a plug-in. */
  readonly invokedAs: string;
  /** @throws CliError when no kubeconfig leads to a cluster */
  connect(choice: ConnectChoice): Promise<Connection>;
  /** Names of the contexts of the kubeconfig that counts. */
  contexts(file: string | undefined): Promise<readonly string[]>;
  readonly downloads: DownloadFiles;
  /** Shows an address in the browser of whoever sits here, where there is one. */
  openInBrowser(url: string): void;
  readonly machine: Machine;
  /** Version of this installation. */
  readonly version: string;
  /** Command that starts a server component of this installation. */
  readonly entry: readonly string[];
}
