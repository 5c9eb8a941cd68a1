import { type LogItem, logsGroup, startCursor } from "#api/logs/api.ts";
import type { ApiStatus } from "#api/meta.ts";
import { checkSchema } from "#api/schema/check.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { createLogs } from "#sdk/logs/logs.ts";
import type { BasePorts, Cancel } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { isObject, parseJson } from "#util/json.ts";
import {
  heartbeatId,
  type LogTopic,
  loginExpiredCode,
  type Selection,
  type ServerMessage,
  type TopicRequest,
} from "../protocol.ts";
import { topicRequests } from "../socket-schemas.ts";
import { type Caller, whenAccessEnds } from "./authentication.ts";
import type { ClusterProbe } from "./cluster-probe.ts";
import { tokenExpiry } from "./login.ts";
import { reviewPeriodically } from "./permissions.ts";
import type { SharedWatches } from "./shared-watches.ts";

/** One page that is open in a browser. */
export interface Page {
  /** Resolves when the connection can accept more data. */
  send(text: string): Promise<void>;
  /** Closes the WebSocket, and ends the conversation without waiting for the page. */
  close(code: number, reason: string): void;
}

/** The maximum number of topics that one page can follow at a time. */
const maxTopics = 64;

/** The maximum number of log records in one message. */
const maxBatch = 1000;

/** Records that arrive within this many milliseconds are sent together. */
const batchDelayMs = 30;

export interface LiveDeps extends BasePorts {
  readonly caller: Caller;
  readonly watches: SharedWatches;
  readonly probe: ClusterProbe;
  functionLog(name: string, context: ClientContext, signal: AbortSignal): AsyncIterable<LogItem>;
}

/**
 * Serves all of one page's subscriptions over a single connection, because browsers open only six connections per host.
 */
export class Live {
  readonly #page: Page;
  readonly #deps: LiveDeps;
  readonly #topics = new Map<number, AbortController>();
  readonly #selections = new Map<number, Selection>();
  readonly #cancelExpiry: Cancel;
  readonly #cancelHeartbeat: Cancel;
  #failedChecks = 0;

  constructor(page: Page, deps: LiveDeps) {
    this.#page = page;
    this.#deps = deps;
    const { caller, clock } = deps;
    const deadline = Math.min(caller.login.expiresAt, tokenExpiry(caller.login.secret));
    this.#cancelExpiry = whenAccessEnds(caller, deadline, clock, () =>
      page.close(loginExpiredCode, "the login has expired"),
    );
    this.#cancelHeartbeat = deps.probe.subscribe(caller.client.transport, (isReachable) =>
      this.#heartbeat(isReachable),
    );
  }

  /** Reports whether the page is up to date. One failed check is tolerated, because watches reconnect routinely. */
  #heartbeat(isReachable: boolean): void {
    const isInterrupted = this.#selections.values().some((selection) => this.#deps.watches.isInterrupted(selection));
    this.#failedChecks = isReachable && !isInterrupted ? 0 : this.#failedChecks + 1;
    if (this.#failedChecks !== 1) this.#sendMessage({ id: heartbeatId, current: this.#failedChecks === 0 });
  }

  /** Handles a message from the page. @throws RangeError if the message is invalid */
  onMessage(text: string): void {
    const topicRequest = parseTopicRequest(text);
    const { id } = topicRequest;
    if ("end" in topicRequest) {
      this.#end(id);
      return;
    }

    if (this.#topics.has(id)) throw new RangeError(`subscription ${id} already exists`);
    if (this.#topics.size >= maxTopics) {
      const message = `a page can have at most ${maxTopics} watches and log streams open; close some of them`;
      this.#sendMessage({ id, error: failure(429, "TooManyRequests", message) });
      return;
    }

    const topicAbort = new AbortController();
    this.#topics.set(id, topicAbort);
    const work =
      "watch" in topicRequest
        ? this.#watch(id, topicRequest.watch, topicAbort.signal)
        : this.#log(id, topicRequest.log, topicAbort.signal);
    work.catch((error: unknown) => {
      if (!topicAbort.signal.aborted) this.#fail(id, statusOf(error));
    });
  }

  close(): void {
    this.#cancelExpiry();
    this.#cancelHeartbeat();
    for (const id of [...this.#topics.keys()]) this.#end(id);
  }

  #end(id: number): void {
    this.#topics.get(id)?.abort();
    this.#topics.delete(id);
    this.#selections.delete(id);
  }

  #fail(id: number, error: ApiStatus): void {
    this.#end(id);
    this.#sendMessage({ id, error });
  }

  async #watch(id: number, selection: Selection, signal: AbortSignal): Promise<void> {
    const { caller, watches } = this.#deps;
    this.#selections.set(id, selection);
    const unsubscribe: Cancel = await watches.join(caller.client, selection, (changes) => {
      if (signal.aborted) return;
      if (changes.error === undefined) this.#sendMessage({ id, ...changes });
      else this.#fail(id, changes.error);
    });
    if (signal.aborted) unsubscribe();
    else signal.addEventListener("abort", unsubscribe, { once: true });
  }

  async #log(id: number, topic: LogTopic, signal: AbortSignal): Promise<void> {
    const { caller, clock, random } = this.#deps;
    const { client } = caller;
    const { namespace, name, attempt, ofFunction, cursor = startCursor } = topic;
    // The names of a Function's replicas change.
    const permission = {
      verb: "get",
      group: logsGroup,
      resource: "runs",
      subresource: "log",
      namespace,
      ...(!ofFunction && { name }),
    };
    const cancelReview = reviewPeriodically({ client, clock }, [permission], ({ status }) => this.#fail(id, status));
    signal.addEventListener("abort", cancelReview, { once: true });
    const logs = createLogs({ transport: client.transport, clock, random, onAwaitingAgent() {} });
    const stream = ofFunction
      ? this.#deps.functionLog(name, { client, namespace, clock, random }, signal)
      : await logs.getLogs(namespace, name, { follow: true, attempt, cursor }).stream(signal);
    let batch: LogItem[] = [];
    let cancel: Cancel | undefined;
    const flush = async () => {
      cancel?.();
      cancel = undefined;
      const log = batch;
      batch = [];
      if (log.length > 0 && !signal.aborted) await this.#page.send(JSON.stringify({ id, log } satisfies ServerMessage));
    };

    try {
      for await (const item of stream) {
        batch.push(item);
        // A slow page applies backpressure to the log reader, so records do not pile up here.
        if (batch.length >= maxBatch) await flush();
        else cancel ??= clock.after(batchDelayMs, () => void flush());
      }
    } finally {
      await flush();
    }

    if (signal.aborted) return;

    this.#end(id);
    this.#sendMessage({ id, end: true });
  }

  #sendMessage(message: ServerMessage): void {
    void this.#page.send(JSON.stringify(message));
  }
}

/** Converts an error to a Status. */
export function statusOf(error: unknown): ApiStatus {
  if (error instanceof StatusError) return error.status;
  return failure(503, "ServiceUnavailable", errorMessage(error));
}

function parseTopicRequest(text: string): TopicRequest {
  const topicRequest: unknown = parseJson(text);
  const schema = Object.entries(topicRequests).find(([field]) => isObject(topicRequest) && field in topicRequest)?.[1];
  if (schema === undefined) throw new RangeError("the WebSocket message must have one of watch, log and end");

  const problem = checkSchema(schema, topicRequest);
  if (problem !== undefined) throw new RangeError(`${problem.field}: ${problem.message}`);
  return topicRequest as TopicRequest;
}
