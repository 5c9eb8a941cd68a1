import type { Permissions } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import { type Fetched, useFetched } from "./fetched.ts";

export const permissionsPath = (namespace = ""): string => pathTo("rights", namespace);

/** A check that has failed denies nothing. The API server enforces the permissions in any case. */
export const permissionsIn = (response: Fetched<Permissions> | undefined): Permissions | undefined =>
  response && (response.value ?? { act: true, start: true });

/** Returns what the user may do in a namespace, or undefined while that is loading. */
export function useKnownPermissions(namespace: string): Permissions | undefined {
  const path = permissionsPath(namespace);
  return permissionsIn(useFetched<Permissions>([path]).get(path));
}

/** Returns which controls to offer in a namespace, which are none while the permissions are loading. */
export const usePermissions = (namespace: string): Permissions =>
  useKnownPermissions(namespace) ?? { act: false, start: false };
