import { useEffect, useState } from "preact/hooks";
import type { Permissions } from "#console/protocol.ts";
import { ask, pathTo } from "../browser/api.ts";

const none: Permissions = { act: false, start: false };

/** What whoever looks may do in a namespace. Not known is not allowed; the API server would say no anyway. */
export function useRights(namespace: string): Permissions {
  const [rights, setRights] = useState(none);
  useEffect(() => {
    let isOver = false;
    setRights(none);
    ask<Permissions>("GET", pathTo("rights", namespace)).then(
      (answer) => !isOver && setRights(answer),
      () => {},
    );
    return () => {
      isOver = true;
    };
  }, [namespace]);
  return rights;
}
