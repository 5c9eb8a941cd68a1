/**
 * The calls of {@link ExecutorClient} as frames. A Pod's executor is copied from its agent's image, so both ends are of
 * one release, and this format can change freely.
 *
 * | From     | Head                      | Body                       | Meaning                    |
 * | -------- | ------------------------- | -------------------------- | -------------------------- |
 * | agent    | `{call, method, request}` | The data of `input`        | Starts a call              |
 * | agent    | `{call}`                  |                            | Cancels a watch            |
 * | executor | `{call, events}`          | The output of these events | The next events of a watch |
 * | executor | `{call, result}`          |                            | Ends a call                |
 * | executor | `{call, error}`           |                            | Fails a call               |
 *
 * There is no flow control window, because the executor sends little more than it retains until acknowledged.
 */
import type { RunUsage } from "#api/kinds/limits.ts";
import type {
  AccountRequest,
  DiskSpace,
  ExecuteRequest,
  ExecutionEvent,
  ExecutionId,
  ExecutionSummary,
  ExecutorHealth,
  HealthOptions,
  InputRequest,
  KillCause,
  SignalRequest,
} from "#runtime/executor-client.ts";

/** The request and the result of each call, except for `watch`. JSON has no undefined, so `null` means no result. */
export interface Calls {
  health: { request: HealthOptions; result: ExecutorHealth };
  execute: { request: ExecuteRequest; result: { readonly alreadyRunning: boolean } };
  acknowledge: { request: { readonly id: ExecutionId; readonly seq: number }; result: null };
  account: { request: AccountRequest; result: RunUsage | null };
  diskSpace: { request: { readonly id: ExecutionId; readonly measure: boolean }; result: DiskSpace | null };
  list: { request: null; result: readonly ExecutionSummary[] };
  cancel: { request: { readonly id: ExecutionId; readonly graceMs: number; readonly cause: KillCause }; result: null };
  input: { request: Omit<InputRequest, "data">; result: number };
  signal: { request: SignalRequest; result: null };
  forget: { request: ExecutionId; result: null };
}

export type Method = keyof Calls;
export type RequestOf<M extends Method> = Calls[M]["request"];
export type ResultOf<M extends Method> = Calls[M]["result"];

export interface WatchRequest {
  readonly id: ExecutionId;
  readonly fromSeq: number;
}

/** Why a call failed. `name` is the name of the error in the executor. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

type Output = Extract<ExecutionEvent, { kind: "output" }>;

/** In a head, an output event has only the length of its bytes. */
export type EventHead = Exclude<ExecutionEvent, Output> | (Omit<Output, "bytes"> & { readonly length: number });

/** Separates the events from their output, which becomes the frame's body. */
export function packEvents(events: readonly ExecutionEvent[]): { heads: EventHead[]; body: Uint8Array } {
  const chunks: Uint8Array[] = [];
  const heads = events.map((event) => {
    if (event.kind !== "output") return event;

    const { bytes, ...head } = event;
    chunks.push(bytes);
    return { ...head, length: bytes.byteLength };
  });
  return { heads, body: (chunks.length === 1 && chunks[0]) || Buffer.concat(chunks) };
}
