import { useEffect, useRef, useState } from "preact/hooks";
import { exponentialDelay } from "#util/backoff.ts";
import { errorMessage } from "#util/error-message.ts";
import { apiRequest, isTemporary } from "../browser/api.ts";
import { after } from "../browser/clock.ts";

export interface Fetched<T> {
  readonly value?: T;
  readonly error?: string;
}

/** Browsers open six connections to a host, and the user's actions need some of them. */
const concurrency = 3;

/** Returns the pause before a request is repeated after temporary errors, in milliseconds. */
export const retryDelay = (failures: number): number => exponentialDelay(failures, 1000, 30_000);

/**
 * Fetches each path once, in the given order, and keeps the responses for as long as the component is mounted.
 *
 * @returns the responses that have arrived, by path
 */
export function useFetched<T>(paths: readonly string[]): ReadonlyMap<string, Fetched<T>> {
  const [results, setResults] = useState<ReadonlyMap<string, Fetched<T>>>(new Map());
  const [retries, setRetries] = useState(0);
  const { current: state } = useRef({ requested: new Set<string>(), failures: new Map<string, number>(), active: 0 });
  useEffect(() => {
    const next = [...new Set(paths)].filter((path) => !state.requested.has(path));
    for (const path of next.slice(0, concurrency - state.active)) {
      state.requested.add(path);
      state.active++;
      const done = (result: Fetched<T>) => {
        state.active--;
        setResults((before) => new Map(before).set(path, result));
      };

      apiRequest<T>("GET", path).then(
        (value) => done({ value }),
        (error: unknown) => {
          done({ error: errorMessage(error) });
          if (!isTemporary(error)) return;

          const failures = (state.failures.get(path) ?? 0) + 1;
          state.failures.set(path, failures);
          after(retryDelay(failures), () => {
            state.requested.delete(path);
            setRetries((count) => count + 1);
          });
        },
      );
    }
  }, [paths.join(" "), results, retries]);
  return results;
}
