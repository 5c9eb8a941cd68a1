import type { OperationInfo, SessionFile, TerminalSize } from "#api/sessions/api.ts";
import type { CodeInterpreter } from "./code.ts";
import type { SessionFiles } from "./session-files.ts";
import type { SessionProcesses } from "./session-processes.ts";

/** A string, bytes, or a stream of bytes. A stream is read only as fast as the session accepts it. */
export type Content = string | Uint8Array | AsyncIterable<Uint8Array>;

/** Options for {@link Sandbox.exec}. */
export interface CommandOptions {
  /**
   * The directory in which the command runs, such as `src` or `~/project`. Default: the session's working directory.
   */
  readonly directory?: string | undefined;
  /** Environment variables to add to the session's variables. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** The standard input of the command. Default: no input. */
  readonly input?: Content | undefined;
  /**
   * The shell that runs a command string, such as `sh` or `/bin/zsh`. Default: bash if the image has it, and `sh`
   * otherwise.
   */
  readonly shell?: string | undefined;
  /** Timeout in seconds, including the time in the queue. Default: the session's `operationTimeout`. */
  readonly timeoutSeconds?: number | undefined;
  /** Aborting this signal cancels the command. */
  readonly signal?: AbortSignal | undefined;
  /**
   * An idempotency key. If you send a command again with the same ID, it runs only once. After a pause or a move to
   * another Pod, a command whose result you have received can run again. Use 1 to 128 characters from
   * `A-Z a-z 0-9 _ . -`. Default: a new ID.
   */
  readonly id?: string | undefined;
}

/** Options for {@link Sandbox.spawn}. */
export interface SpawnOptions extends Omit<CommandOptions, "input"> {
  /** Set this to true to send standard input with {@link SessionCommand.write}. */
  readonly input?: boolean | undefined;
  /** Runs the command in a terminal of this size. */
  readonly terminal?: TerminalSize | undefined;
  /**
   * Set this for servers and other long-running commands. A background command starts immediately, does not block other
   * commands, and has no default timeout. You do not need to read its output. It stops when the session ends.
   */
  readonly background?: boolean | undefined;
}

/** The result of a command, whether it succeeded or failed. */
export interface CommandResult {
  /** The exit code. If a signal ended the command, this is 128 plus the signal number. */
  readonly exitCode: number;
  /** The signal that ended the command, such as `SIGKILL`. */
  readonly signal?: string;
  /** A human-readable explanation, for example that the command ran out of memory. */
  readonly message?: string;
}

/** A chunk of a command's output. */
export interface OutputPiece {
  /** The stream that the command wrote to. */
  readonly stream: "stdout" | "stderr";
  /** The bytes of the chunk. */
  readonly data: Buffer;
  /**
   * Set if output before this chunk is missing, because another client read it or it came from an unread background
   * command.
   */
  readonly afterGap?: true;
}

/** A running command in a session. */
export interface SessionCommand {
  /** The ID of the command, which another client can pass to {@link Sandbox.attach}. */
  readonly id: string;
  /** Resolves to true once the command is running, or to false if it never started; `result` then has the reason. */
  readonly started: Promise<boolean>;
  /** The live output of the command. Iterate over it once, to the end. Reading slowly slows down the command. */
  readonly output: AsyncIterable<OutputPiece>;
  /**
   * Resolves when the command exits.
   *
   * @throws OperationFailedError if the command was cancelled, timed out or was otherwise interrupted
   * @throws SessionEndedError if the session has ended
   */
  readonly result: Promise<CommandResult>;
  /** Writes to the command's standard input. Resolves when the data has been accepted. */
  write(data: string | Uint8Array): Promise<void>;
  /** Closes the command's standard input. */
  end(): Promise<void>;
  /** Changes the size of the command's terminal. */
  resize(size: TerminalSize): void;
  /**
   * Stops every process of the command with SIGTERM, followed by SIGKILL after two seconds. A queued command is removed
   * from the queue.
   */
  cancel(): void;
}

/** A sandbox in which you run commands, and whose files persist between commands. */
export interface Sandbox extends SessionFiles, SessionProcesses, CodeInterpreter, AsyncDisposable {
  /**
   * Runs a command and waits for it to exit. A non-zero exit code is not an error.
   *
   * @param command an argument list, or a string for the shell
   * @throws OperationFailedError if the command was cancelled, timed out, or was rejected because the queue is full.
   * The error has the output so far in `stdout` and `stderr`.
   */
  exec(
    command: string | readonly string[],
    options?: CommandOptions,
  ): Promise<CommandResult & { readonly stdout: string; readonly stderr: string }>;
  /** Starts a command and returns immediately, so that you can stream its input and output. */
  spawn(command: string | readonly string[], options?: SpawnOptions): SessionCommand;
  /**
   * Attaches to a command, which another client may have started. The output starts with what no other client has read,
   * and `afterGap` marks missing output. Only one client at a time should write input.
   */
  attach(id: string): SessionCommand;
  /** Lists the session's current operations. */
  operations(): Promise<readonly OperationInfo[]>;
  /**
   * Returns the contents of a file.
   *
   * @throws OperationFailedError with the reason `NotFound` if the file does not exist
   */
  readFile(path: string): Promise<Buffer>;
  /** Reads a file, or a byte range of it, as a stream of chunks. */
  readStream(path: string, range?: { readonly offset?: number; readonly length?: number }): AsyncIterable<Buffer>;
  /**
   * Writes a file atomically, and creates its parent directories. An existing file keeps its mode, and symbolic links
   * are followed. A new file has the mode `0644`. A failed write leaves the old file, and a write to a hard link
   * creates a separate file. Appends do not interleave, but a reader can see part of an append.
   */
  writeFile(
    path: string,
    content: Content,
    options?: { readonly mode?: number; readonly append?: boolean },
  ): Promise<void>;
  /** Lists the entries of a directory, sorted by name. */
  listFiles(path?: string): AsyncIterable<SessionFile>;
  /** Creates a directory. */
  makeDirectory(path: string): Promise<void>;
  /**
   * Removes a file, or a directory and all of its contents. A symbolic link is removed instead of its target. A missing
   * path is not an error.
   */
  remove(path: string): Promise<void>;
  /**
   * Renames or moves a file or directory. An existing file is replaced. A symbolic link is renamed instead of its
   * target.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Copies a file or directory. Links are copied as links. A pipe, a socket or a name that is not UTF-8 makes the copy
   * fail.
   */
  copy(from: string, to: string): Promise<void>;
  /**
   * Extracts a tar archive, plain or compressed with gzip, into a directory. An entry replaces an existing file or
   * link, and a hard link becomes a copy. Files keep their modification time and mode, except that the owner can always
   * read and write, and nobody else can write.
   *
   * An archive can have 100,000 entries and 10 GiB, and its symbolic links must point inside the session. If an entry
   * is rejected, the entries that were already unpacked stay.
   */
  extract(archive: Content, path?: string): Promise<void>;
  /** Closes this client's connection. The session stays open, so you or another client can connect to it later. */
  disconnect(): void;
  /**
   * Ends the session. This client's commands are cancelled, other clients' commands finish, and then the session stores
   * its artifacts. This method does not wait for those steps; to wait, call `session.run.wait()`.
   */
  close(): Promise<void>;
}
