/**
 * The Session API, which is a WebSocket at `sessions.kruntimes.io/v1alpha1`, and its messages. Shared by the server and its
 * clients.
 *
 * Every message is one line of JSON. If the message has a payload, a line feed and the payload bytes follow. Text and binary
 * frames are treated the same.
 */
export const sessionsGroup = "sessions.kruntimes.io";
export const sessionsVersion = "v1alpha1";
export const sessionsRoot = `/apis/${sessionsGroup}`;

/** WebSocket subprotocol. */
export const sessionProtocol = "v1.sessions.kruntimes.io";

export const sessionPath = (namespace: string, run: string): string =>
  `${sessionsRoot}/${sessionsVersion}/namespaces/${encodeURIComponent(namespace)}/runs/${encodeURIComponent(run)}/session`;

/** The maximum message size in bytes. File contents and input are split across as many messages as needed. */
export const maxSessionMessageBytes = 1024 * 1024;
/** The maximum number of payload bytes that kruntimes sends in one message. */
export const sessionChunkBytes = 64 * 1024;

/** Why a server closes the connection (RFC 6455 leaves 4000 to 4999 to applications). */
export const sessionCloseCodes = {
  /** The session has ended. */
  ended: 4000,
  /** A message could not be parsed. The close reason has the details. */
  malformed: 4001,
  /** A message was larger than {@link maxSessionMessageBytes}. */
  tooLarge: 1009,
  /** The Pod's agent is shutting down or restarting. The client should reconnect. */
  goingAway: 1001,
} as const;

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** A program to run. Set exactly one of `argv` and `shell`. */
export interface CommandOperation {
  readonly argv?: readonly string[];
  /** A command string. It runs in bash if the image has bash, and in `sh` otherwise. */
  readonly shell?: string;
  /** A path inside the session. The default is the working directory of the session. */
  readonly directory?: string;
  /** Environment variables in addition to the Run's variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether standard input arrives in `input` messages. */
  readonly input?: boolean;
  /** Runs the command on a terminal of this size. A terminal command does not wait for other commands. */
  readonly terminal?: TerminalSize;
  /**
   * Runs the command outside the queue and without a default timeout. While no client is attached, only its latest output is
   * kept.
   */
  readonly background?: boolean;
  /** Milliseconds, including the time in the queue. The default is the session's `operationTimeout`. */
  readonly timeoutMs?: number;
}

/** An operation in a session. Exactly one field must be set. See docs/session-files.md for the rules on paths. */
export interface SessionOperation {
  readonly command?: CommandOperation;
  /** The file's contents are returned as output. */
  readonly readFile?: { readonly path: string; readonly offset?: number; readonly length?: number };
  /**
   * The contents arrive in `input` messages. Readers see either the old or the new file, never a partial file. With `append`, the
   * contents are added to the existing file.
   */
  readonly writeFile?: { readonly path: string; readonly mode?: number; readonly append?: boolean };
  readonly listFiles?: { readonly path: string; readonly limit?: number; readonly after?: string };
  readonly makeDirectory?: { readonly path: string };
  readonly remove?: { readonly path: string };
  readonly rename?: { readonly from: string; readonly to: string };
  readonly copy?: { readonly from: string; readonly to: string };
  /** Unpacks a tar archive into the directory. The archive arrives in `input` messages and may be compressed with gzip. */
  readonly extract?: { readonly path: string };
}

export type ClientMessage =
  /**
   * Starts an operation, or resumes it after a reconnect. The ID is an idempotency key, so a resent operation never runs twice.
   * `after` is the last event that the client received.
   */
  | { readonly type: "send"; readonly id: string; readonly operation: SessionOperation; readonly after?: number }
  /** Attaches to an existing operation without resending it. */
  | { readonly type: "attach"; readonly id: string; readonly after?: number }
  /** The payload is the next chunk of input, which starts at byte `offset`. */
  | { readonly type: "input"; readonly id: string; readonly offset: number; readonly end?: boolean }
  | { readonly type: "resize"; readonly id: string; readonly columns: number; readonly rows: number }
  /** The client has received the events up to `seq`, so the server can discard them. */
  | { readonly type: "acknowledge"; readonly id: string; readonly seq: number }
  | { readonly type: "cancel"; readonly id: string }
  /** The server responds with `operations`. */
  | { readonly type: "list" };

export interface SessionFile {
  readonly name: string;
  readonly kind: "File" | "Directory" | "Symlink" | "Other";
  readonly sizeBytes: number;
  readonly mode: number;
  /** RFC 3339. */
  readonly modifiedAt: string;
  /** The target of a symbolic link. */
  readonly target?: string;
  /** False if the name is not valid UTF-8. `name` then has U+FFFD for the invalid bytes, and cannot be used in a path. */
  readonly validName?: false;
}

/** The result of a successful operation. */
export interface SessionResult {
  /** The exit code of a command, or 128 plus the signal number if a signal killed it. */
  readonly exitCode?: number;
  readonly signal?: string;
  /** Human-readable details, for example that memory ran out. */
  readonly message?: string;
  readonly files?: readonly SessionFile[];
  /** There are more files. Pass this value as `after` to get the next page. */
  readonly next?: string;
  /** The total size of a file that was read. */
  readonly sizeBytes?: number;
}

/** The reason why an operation failed. */
export type SessionFailure =
  /** The request is invalid. */
  | "Invalid"
  /** Too many commands are already queued. Try again. */
  | "QueueFull"
  /** The session is ending and accepts no new operations. */
  | "Finalizing"
  | "TimedOut"
  | "Cancelled"
  /** The ID was already used for a different operation. */
  | "Conflict"
  /** The operation already finished and its events have been discarded. It was not run again. */
  | "AlreadyDone"
  | "NotFound"
  | "AlreadyExists"
  /** A file could not be read or written. The message has the details. */
  | "FileFailed"
  /** The program could not be started, or its outcome is unknown. */
  | "Lost";

export type ServerMessage =
  | { readonly type: "accepted"; readonly id: string }
  /** The command has started. */
  | { readonly type: "started"; readonly id: string; readonly seq: number }
  /**
   * The payload is output from a stream. An operation's events are numbered from 1. A gap means that unread output of a
   * background command was discarded.
   */
  | { readonly type: "output"; readonly id: string; readonly seq: number; readonly stream: "stdout" | "stderr" }
  | { readonly type: "completed"; readonly id: string; readonly seq: number; readonly result: SessionResult }
  | {
      readonly type: "failed";
      readonly id: string;
      readonly seq: number;
      readonly reason: SessionFailure;
      readonly message: string;
    }
  /** The session has received this many bytes of input, which do not need to be resent. */
  | { readonly type: "taken"; readonly id: string; readonly offset: number }
  | { readonly type: "operations"; readonly operations: readonly OperationInfo[] };

export interface OperationInfo {
  readonly id: string;
  readonly state: "Waiting" | "Running" | "Done";
  readonly terminal: boolean;
  readonly background?: boolean;
  /** The command, for display. */
  readonly text: string;
}

const lineFeed = 0x0a;

/** Encodes a message as bytes. */
export function encodeMessage(message: ClientMessage | ServerMessage, data?: Uint8Array): Buffer {
  const head = JSON.stringify(message);
  return data === undefined ? Buffer.from(head) : Buffer.concat([Buffer.from(`${head}\n`), data]);
}

export interface Decoded<T> {
  readonly message: T;
  readonly data: Buffer;
}

/** @throws SyntaxError if the first line is not JSON */
export function decodeMessage<T extends { readonly type: string }>(bytes: Buffer): Decoded<T> {
  const end = bytes.indexOf(lineFeed);
  const head = end < 0 ? bytes : bytes.subarray(0, end);
  return { message: JSON.parse(head.toString("utf8")) as T, data: end < 0 ? empty : bytes.subarray(end + 1) };
}

const empty = Buffer.alloc(0);
