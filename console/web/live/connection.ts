import { signal } from "@preact/signals";
import {
  type Ask,
  heartbeatId,
  type LogTopic,
  loginExpiredCode,
  type Selection,
  type ServerMessage,
} from "#console/protocol.ts";
import { after, now } from "../browser/clock.ts";
import { checkSession, session } from "./session.ts";

/** Pauses before the connection is made again, in milliseconds: doubled from the first to the longest. */
const firstPauseMs = 250;
const longestPauseMs = 10_000;

/** The pause before a topic is requested again after a temporary error, in milliseconds. */
const retryMs = 5000;

interface Topic {
  /** What is asked for now; a log goes on where it broke. */
  ask(): { readonly watch: Selection } | { readonly log: LogTopic };
  onMessage(serverMessage: ServerMessage): void;
  /** The connection broke and is there again: everything is told anew. */
  again(): void;
}

/** The server sends a heartbeat every few seconds. After this much silence the connection is considered lost, in milliseconds. */
const silenceMs = 30_000;

export interface Outage {
  /** What the page cannot reach. */
  readonly of: "console" | "cluster";
  /** When the page was last known to be up to date, in milliseconds since the epoch. */
  readonly since: number;
}

/** Set while the page receives no updates, so that what it shows may be out of date. */
export const outage = signal<Outage | undefined>(undefined);
let lastCurrent = now();

function reportOutage(of: Outage["of"] | undefined): void {
  if (of === undefined) lastCurrent = now();
  if (outage.value?.of !== of) outage.value = of && { of, since: lastCurrent };
}

const topics = new Map<number, Topic>();
let socket: WebSocket | undefined;
let lastId = 0;
let failures = 0;

/** Follows something over the one connection of this page. @returns ends it */
export function follow(topic: Topic): () => void {
  const id = ++lastId;
  topics.set(id, topic);
  if (socket === undefined) connect();
  else if (socket.readyState === WebSocket.OPEN) send({ id, ...topic.ask() });
  return () => {
    if (topics.delete(id) && socket?.readyState === WebSocket.OPEN) send({ id, end: true });
  };
}

// The connection is that of whoever was logged in when it was made.
session.subscribe((who) => {
  if (who !== null) return;
  const last = socket;
  topics.clear();
  socket = undefined;
  last?.close();
});

const send = (ask: Ask) => socket?.send(JSON.stringify(ask));

function resume(id: number): void {
  const topic = topics.get(id);
  if (topic === undefined) return;
  topic.again();
  send({ id, ...topic.ask() });
}

/** A connection keeps the token that it was opened with, so a refreshed token needs a new connection. */
async function reconnect(old: WebSocket): Promise<void> {
  await checkSession();
  if (socket !== old) return;
  old.close();
  socket = undefined;
  if (topics.size > 0) connect();
}

function connect(): void {
  const next = new WebSocket(`${location.origin.replace(/^http/, "ws")}/api/live`);
  socket = next;
  let wasOpen = false;
  let cancelSilence = () => {};
  const expectHeartbeat = () => {
    cancelSilence();
    cancelSilence = after(silenceMs, () => {
      next.close();
      // The close event would wait for a handshake with a server that does not respond.
      onClose();
    });
  };
  next.onopen = () => {
    wasOpen = true;
    failures = 0;
    expectHeartbeat();
    if (outage.value?.of !== "cluster") reportOutage(undefined);
    for (const id of topics.keys()) resume(id);
  };
  next.onmessage = ({ data }) => {
    if (socket !== next) return;
    const serverMessage = JSON.parse(String(data)) as ServerMessage;
    expectHeartbeat();
    if (serverMessage.id === heartbeatId) return reportOutage(serverMessage.current ? undefined : "cluster");
    const topic = topics.get(serverMessage.id);
    if (serverMessage.error?.code === 401) {
      void checkSession();
      after(retryMs, () => socket === next && void reconnect(next));
    } else if (serverMessage.error?.code === 503) {
      after(retryMs, () => socket === next && next.readyState === WebSocket.OPEN && resume(serverMessage.id));
    } else if (serverMessage.error !== undefined || serverMessage.end) topics.delete(serverMessage.id);
    topic?.onMessage(serverMessage);
  };
  next.onclose = ({ code }) => onClose(code);
  const onClose = (code?: number) => {
    cancelSilence();
    if (socket !== next) return;
    if (code === loginExpiredCode) return void reconnect(next);
    socket = undefined;
    if (topics.size === 0) return;
    failures++;
    reportOutage("console");
    // A server that turns the connection away may not know us any more.
    if (!wasOpen) void checkSession();
    const pauseMs = Math.min(longestPauseMs, firstPauseMs * 2 ** (failures - 1));
    after(pauseMs, () => socket === undefined && topics.size > 0 && connect());
  };
}
