import { useEffect, useState } from "preact/hooks";
import type { Permissions } from "#console/protocol.ts";
import { apiRequest, pathTo } from "../browser/api.ts";

const none: Permissions = { act: false, start: false };

/**
 * Returns what the user may do in a namespace. Until that is known, nothing is allowed. The API server enforces the
 * permissions in any case.
 */
export function usePermissions(namespace: string): Permissions {
  const [permissions, setPermissions] = useState(none);
  useEffect(() => {
    let isCancelled = false;
    setPermissions(none);
    apiRequest<Permissions>("GET", pathTo("rights", namespace)).then(
      (response) => !isCancelled && setPermissions(response),
      () => {},
    );
    return () => {
      isCancelled = true;
    };
  }, [namespace]);
  return permissions;
}
