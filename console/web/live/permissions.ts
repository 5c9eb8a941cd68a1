import { useEffect, useState } from "preact/hooks";
import type { Permissions } from "#console/protocol.ts";
import { ask, pathTo } from "../browser/api.ts";

const none: Permissions = { act: false, start: false };

/**
 * Returns what the user may do in a namespace. Until that is known, nothing is allowed. The API server enforces the
 * permissions in any case.
 */
export function usePermissions(namespace: string): Permissions {
  const [permissions, setPermissions] = useState(none);
  useEffect(() => {
    let isOver = false;
    setPermissions(none);
    ask<Permissions>("GET", pathTo("rights", namespace)).then(
      (answer) => !isOver && setPermissions(answer),
      () => {},
    );
    return () => {
      isOver = true;
    };
  }, [namespace]);
  return permissions;
}
