import { group, version } from "../labels.ts";
import { persistentWorkspaces } from "../resources.ts";

/** The permission to create a Run in a workspace, and to connect to a session in it. */
export const useOfWorkspace = {
  verb: "use",
  group,
  version,
  resource: persistentWorkspaces.plural,
  subresource: "use",
} as const;
