import { useEffect, useState } from "preact/hooks";
import type { ApiStatus, KubeObject } from "#api/meta.ts";
import type { Selection, ServerMessage } from "#console/protocol.ts";
import { after } from "../browser/clock.ts";
import { follow } from "./connection.ts";

export interface Objects<T extends KubeObject> {
  /** By `namespace/name`. */
  readonly objects: ReadonlyMap<string, T>;
  /** Whether everything there is has come. */
  readonly synced: boolean;
  /** Why nothing (more) comes. */
  readonly error?: ApiStatus;
}

/** Parts of a long list that come within this time are shown together, in milliseconds. */
const gatherMs = 1000;

const none = { objects: new Map<string, never>(), synced: false } as const;

/** The objects of a selection, kept up to date while they are shown. Undefined selects nothing. */
export function useObjects<T extends KubeObject>(selection: Selection | undefined): Objects<T> {
  const key = JSON.stringify(selection);
  const [state, setState] = useState<{ readonly key: string | undefined; readonly value: Objects<T> }>({
    key,
    value: none,
  });
  useEffect(() => {
    if (key === undefined) return;
    const selected = JSON.parse(key) as Selection;
    const objects = new Map<string, T>();
    let synced = false;
    /** ServerMessage since the connection was made again; what is not among it is gone. */
    let anew: Set<string> | undefined;
    let error: ApiStatus | undefined;
    let cancel: (() => void) | undefined;
    const publish = () => {
      cancel?.();
      cancel = undefined;
      setState({ key, value: { objects: new Map(objects), synced, ...(error !== undefined && { error }) } });
    };
    const leave = follow({
      ask: () => ({ watch: selected }),
      again: () => {
        anew = new Set();
      },
      onMessage(serverMessage: ServerMessage) {
        for (const object of (serverMessage.set ?? []) as T[]) {
          const { namespace = "", name } = object.metadata;
          objects.set(`${namespace}/${name}`, object);
          anew?.add(`${namespace}/${name}`);
        }
        for (const gone of serverMessage.gone ?? []) objects.delete(gone);
        if (serverMessage.synced) {
          if (anew !== undefined) for (const old of [...objects.keys()]) if (!anew.has(old)) objects.delete(old);
          anew = undefined;
          synced = true;
        }
        error = serverMessage.error;
        // The beginning of a long list is shown at once, and the rest together: each part would move all rows.
        const isFirst = objects.size === (serverMessage.set ?? []).length;
        if (synced || isFirst || error !== undefined) publish();
        else cancel ??= after(gatherMs, publish);
      },
    });
    return () => {
      cancel?.();
      leave();
    };
  }, [key]);
  // What another selection has brought is not shown for this one.
  return state.key === key ? state.value : none;
}

/** One object; `gone` once it is known that there is none. */
export function useObject<T extends KubeObject>(
  selection: Selection & { readonly name: string },
): { readonly object?: T; readonly gone: boolean; readonly error?: ApiStatus } {
  const { objects, synced, error } = useObjects<T>(selection);
  const [object] = objects.values();
  return { gone: synced && object === undefined, ...(object && { object }), ...(error && { error }) };
}
