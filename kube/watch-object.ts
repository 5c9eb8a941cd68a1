import type { KubeObject, WatchEvent } from "#api/meta.ts";
import type { Client, ObjectRef, ResourceType } from "#kube/resource.ts";
import { userWatchSeconds } from "#kube/silence.ts";
import { isGone, isTransient, StatusError } from "#kube/transport.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";

/** The delay before reopening a watch, in milliseconds. It doubles from the initial value up to the maximum. */
const initialBackoffMs = 100;
const maxBackoffMs = 5000;

/** A watch that lasts this many milliseconds counts as healthy, and resets the backoff. */
const healthyMs = 1000;

/** The object was deleted, or replaced by another object with the same name, while you were waiting for it. */
export class DeletedError extends Error {
  override readonly name = "DeletedError";
}

export interface WatchObjectOptions<T> {
  /** Called with the current object, and again after each change. */
  readonly onChange?: (object: T) => void;
  /** The condition to wait for. */
  readonly until: (object: T) => boolean;
  readonly signal?: AbortSignal;
}

/**
 * Watches one object until a condition holds. The watch resumes after broken or silent connections and server
 * restarts.
 *
 * @returns the object, or undefined if the signal was aborted first
 * @throws DeletedError if the object is deleted or replaced; StatusError if the request is rejected
 */
export async function watchObject<T extends KubeObject>(
  resource: ResourceType<T>,
  ref: ObjectRef,
  options: WatchObjectOptions<T>,
  { client, clock, random }: { readonly client: Client; readonly clock: Clock; readonly random: Random },
): Promise<T | undefined> {
  const kind = client.of(resource);
  const { until, signal } = options;
  let reportedVersion: string | undefined;
  const isNew = ({ metadata }: T) => reportedVersion === undefined || reportedVersion !== metadata.resourceVersion;
  const onChange = (object: T) => {
    reportedVersion = object.metadata.resourceVersion;
    options.onChange?.(object);
  };

  const description = `${resource.kind} ${ref.name}`;
  let uid: string | undefined;
  let failures = 0;
  while (!signal?.aborted) {
    let retryAfterMs = 0;
    let opened: number | undefined;
    try {
      const first = await kind.get(ref, signal);
      uid ??= first.metadata.uid;
      if (first.metadata.uid !== uid) throw new DeletedError(`${description} was replaced by another one`);
      if (isNew(first)) onChange(first);
      if (until(first)) return first;

      const events = await kind.watch({
        namespace: ref.namespace,
        fieldSelector: `metadata.name=${ref.name}`,
        resourceVersion: first.metadata.resourceVersion,
        timeoutSeconds: userWatchSeconds,
        signal,
      });
      opened = clock.monotonic();
      const match = await firstMatch(events, description, { onChange, until });
      if (match !== undefined) return match;
    } catch (error) {
      if (signal?.aborted) return undefined;
      if (error instanceof StatusError && error.code === 404 && uid !== undefined) {
        throw new DeletedError(`${description} was deleted`, { cause: error });
      }

      // A cluster that has responded before may recover. If it never responded, report the error immediately.
      if (uid === undefined || !(isTransient(error) || isGone(error))) throw error;
      if (error instanceof StatusError) retryAfterMs = error.retryAfterMs ?? 0;
    }

    // Back off after a clean close too, because a proxy may close every watch immediately.
    failures = opened !== undefined && clock.monotonic() - opened >= healthyMs ? 1 : failures + 1;
    await sleep(clock, Math.max(retryAfterMs, backoff(failures, initialBackoffMs, maxBackoffMs, random)), signal);
  }

  return undefined;
}

/** Returns the first object that meets the condition, or undefined if the watch ends first. */
async function firstMatch<T extends KubeObject>(
  events: AsyncIterable<WatchEvent<T>>,
  description: string,
  { onChange, until }: WatchObjectOptions<T>,
): Promise<T | undefined> {
  for await (const event of events) {
    if (event.type === "ERROR") break;
    if (event.type === "BOOKMARK") continue;
    if (event.type === "DELETED") throw new DeletedError(`${description} was deleted`);

    onChange?.(event.object);
    if (until(event.object)) return event.object;
  }

  return undefined;
}
