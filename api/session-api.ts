/**
 * The Session API: a WebSocket at `sessions.kruntimes.io/v1alpha1`, and the messages on it. Shared by server and clients.
 *
 * Every message is one line of JSON; where it carries bytes, a line feed and the bytes follow. Text and binary frames are read alike.
 */
export const sessionsGroup = "sessions.kruntimes.io";
export const sessionsVersion = "v1alpha1";
export const sessionsRoot = `/apis/${sessionsGroup}`;

/** WebSocket subprotocol. */
export const sessionProtocol = "v1.sessions.kruntimes.io";

export const sessionPath = (namespace: string, run: string): string =>
  `${sessionsRoot}/${sessionsVersion}/namespaces/${encodeURIComponent(namespace)}/runs/${encodeURIComponent(run)}/session`;

/** Largest message in bytes; bytes of files and input come in as many as it takes. */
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
  /** The agent of the Pod ends or restarts: connect again. */
  goingAway: 1001,
} as const;

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** A program. Exactly one of `argv` and `shell`. */
export interface CommandOperation {
  readonly argv?: readonly string[];
  /** A command string. It runs in bash if the image has bash, and in `sh` otherwise. */
  readonly shell?: string;
  /** A path inside the session. The default is the working directory of the session. */
  readonly directory?: string;
  /** Environment variables in addition to the Run's variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Standard input comes by `input` messages. */
  readonly input?: boolean;
  /** Runs it on a terminal of that size. Such a command waits for no other. */
  readonly terminal?: TerminalSize;
  /** Runs it beside the queue and without a default timeout. While no client is attached, only its latest output is kept. */
  readonly background?: boolean;
  /** Milliseconds, including the time in the queue. The default is the session's `operationTimeout`. */
  readonly timeoutMs?: number;
}

/** An operation in a session. Exactly one field must be set. See docs/session-files.md for the rules on paths. */
export interface SessionOperation {
  readonly command?: CommandOperation;
  /** Its bytes come as output. */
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
  /** A tar archive, plain or compressed with gzip, comes by `input` messages and is unpacked into the directory. */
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
  /** More input (in the bytes of the message), `offset` bytes after its beginning. */
  | { readonly type: "input"; readonly id: string; readonly offset: number; readonly end?: boolean }
  | { readonly type: "resize"; readonly id: string; readonly columns: number; readonly rows: number }
  /** The client has the events up to `seq`: they need not be kept. */
  | { readonly type: "acknowledge"; readonly id: string; readonly seq: number }
  | { readonly type: "cancel"; readonly id: string }
  /** Answered with `operations`. */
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
  /** The request makes no sense. */
  | "Invalid"
  /** Too many commands wait already: try again. */
  | "QueueFull"
  /** The session ends and takes nothing new. */
  | "Finalizing"
  | "TimedOut"
  | "Cancelled"
  /** The same id was used for something else. */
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
  /** A command runs. */
  | { readonly type: "started"; readonly id: string; readonly seq: number }
  /** Bytes of a stream follow. Events of an operation are numbered from 1; a gap means that unread output of a background command was discarded. */
  | { readonly type: "output"; readonly id: string; readonly seq: number; readonly stream: "stdout" | "stderr" }
  | { readonly type: "completed"; readonly id: string; readonly seq: number; readonly result: SessionResult }
  | {
      readonly type: "failed";
      readonly id: string;
      readonly seq: number;
      readonly reason: SessionFailure;
      readonly message: string;
    }
  /** The session has so many bytes of input, which need not be sent again. */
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

/** A message as bytes. */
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
