import type { OperationInfo, SessionFile, TerminalSize } from "#api/session-api.ts";
import type { OutputPiece } from "./remote-operation.ts";

/** Bytes, text, or a stream of bytes that is sent as fast as it is taken. */
export type Content = string | Uint8Array | AsyncIterable<Uint8Array>;

export interface CommandOptions {
  /** A path inside the session, such as `src` or `~/project`. The default is the working directory of the session. */
  readonly directory?: string | undefined;
  /** Variables on top of those of the session. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Standard input; default none. */
  readonly input?: Content | undefined;
  /** The shell that runs a command string, such as `sh` or `/bin/zsh`. Default: bash if the image has it, and `sh` otherwise. */
  readonly shell?: string | undefined;
  /** Timeout in milliseconds, including the time in the queue. Default: the session's `operationTimeout`. */
  readonly timeoutMs?: number | undefined;
  /** Ends the command when it is aborted. */
  readonly signal?: AbortSignal | undefined;
  /** Idempotency key: whatever is sent again under it runs once. 1 to 128 of `A-Z a-z 0-9 _ . -`; default a new one. */
  readonly id?: string | undefined;
}

export interface SpawnOptions extends Omit<CommandOptions, "input"> {
  /** True when {@link SessionCommand.write} is going to be used. */
  readonly input?: boolean | undefined;
  /** Runs it on a terminal of that size. */
  readonly terminal?: TerminalSize | undefined;
  /**
   * For servers and other long-running commands: it starts at once, does not block other commands, and has no default timeout. You
   * need not read its output. It ends with the session.
   */
  readonly background?: boolean | undefined;
}

/** How a command ended: also when it failed. */
export interface CommandResult {
  /** 128 and the number of the signal where one ended it. */
  readonly exitCode: number;
  readonly signal?: string;
  /** For people: that memory ran out, for example. */
  readonly message?: string;
}

/** A command that runs. */
export interface SessionCommand {
  readonly id: string;
  /** Resolves to true once the command is running, or to false if it never started; `result` then has the reason. */
  readonly started: Promise<boolean>;
  /** What it prints while it prints it. To be read once, and to the end: who reads slowly slows it down. */
  readonly output: AsyncIterable<OutputPiece>;
  /** @throws OperationFailedError when it did not come to an end of its own, SessionEndedError */
  readonly result: Promise<CommandResult>;
  /** Resolves when the command has taken it. */
  write(data: string | Uint8Array): Promise<void>;
  /** Nothing more is written. */
  end(): Promise<void>;
  resize(size: TerminalSize): void;
  /** Ends it: SIGTERM, and SIGKILL after two seconds. */
  cancel(): void;
}

/** A sandbox that stays: commands one after the other, with files that stay between them. */
export interface Sandbox extends AsyncDisposable {
  /**
   * Runs a command to its end.
   *
   * @param command an argument list, or a string for the shell
   * @throws OperationFailedError when it was cancelled, timed out or did not fit in the queue. The error has the output so far in
   * `stdout` and `stderr`. A non-zero exit code is not an error.
   */
  exec(
    command: string | readonly string[],
    options?: CommandOptions,
  ): Promise<CommandResult & { readonly stdout: string; readonly stderr: string }>;
  /** Starts a command whose streams are used while it runs. */
  spawn(command: string | readonly string[], options?: SpawnOptions): SessionCommand;
  /** Goes on with a command that another client has begun. */
  attach(id: string): SessionCommand;
  /** What the session does now. */
  operations(): Promise<readonly OperationInfo[]>;
  /** @throws OperationFailedError `NotFound` */
  readFile(path: string): Promise<Buffer>;
  /** The same in pieces. */
  readStream(path: string, range?: { readonly offset?: number; readonly length?: number }): AsyncIterable<Buffer>;
  /** Writes a file atomically and creates its directories. An existing file keeps its mode, and a link is followed. */
  writeFile(
    path: string,
    content: Content,
    options?: { readonly mode?: number; readonly append?: boolean },
  ): Promise<void>;
  /** Files of a directory in the order of their names. */
  listFiles(path?: string): AsyncIterable<SessionFile>;
  makeDirectory(path: string): Promise<void>;
  /** Removes a file, or a directory with all that is in it. */
  remove(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  copy(from: string, to: string): Promise<void>;
  /** Unpacks a tar archive, compressed with gzip or not, into a directory. */
  extract(archive: Content, path?: string): Promise<void>;
  /** Leaves the session open for others, and for later. */
  disconnect(): void;
  /**
   * Ends the session: what this client runs there is cancelled, what others run is finished, then its artifacts are stored. Does not
   * wait for that: `session.run.wait()` does.
   */
  close(): Promise<void>;
}
