/**
 * The Session API, which is a WebSocket at `sessions.kruntimes.io/v1alpha1`, and its messages. Shared by the server and
 * its clients.
 *
 * Every message is one line of JSON. If the message has a payload, a line feed and the payload bytes follow. Text and
 * binary frames are treated the same.
 *
 * The schemas of the messages are in sessions/. This file exports only their types, so that clients do not load the
 * schemas.
 */
import { parseJson } from "#util/json.ts";
import type { ClientMessage, ServerMessage } from "./messages.ts";

export type { CommandOperation, OperationInfo, TerminalSize } from "./commands.ts";
export type { SessionFile } from "./files.ts";
export type {
  ClientMessage,
  ServerMessage,
  SessionFailure,
  SessionOperation,
  SessionResult,
} from "./messages.ts";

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
  /** The Pod's agent is shutting down or restarting, or the session is moving. The client should reconnect. */
  goingAway: 1001,
} as const;

const lineFeed = 0x0a;

/** Encodes a message as bytes. */
export function encodeMessage(message: ClientMessage | ServerMessage, data?: Uint8Array): Buffer {
  const head = JSON.stringify(message);
  return data === undefined ? Buffer.from(head) : Buffer.concat([Buffer.from(`${head}\n`), data]);
}

export interface DecodedMessage<T> {
  readonly message: T;
  readonly data: Buffer;
}

/** @throws SyntaxError if the first line is not JSON */
export function decodeMessage<T extends { readonly type: string }>(bytes: Buffer): DecodedMessage<T> {
  const end = bytes.indexOf(lineFeed);
  const head = end < 0 ? bytes : bytes.subarray(0, end);
  return { message: parseJson(head.toString("utf8")) as T, data: end < 0 ? empty : bytes.subarray(end + 1) };
}

const empty = Buffer.alloc(0);
