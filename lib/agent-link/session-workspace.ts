import type { Run } from "#api/kinds/run.ts";
import { failure, StatusError } from "#kube/transport.ts";

export interface WorkspaceAuthorizer {
  /** Rejects unless the caller may use a workspace. Without it, a session in a workspace is never reachable. */
  readonly authorizeWorkspace?: (workspace: { readonly namespace: string; readonly name: string }) => Promise<void>;
}

/** For a cluster whose only user has every permission. */
export const anyWorkspace: WorkspaceAuthorizer = { authorizeWorkspace: async () => {} };

/**
 * Admission has checked only the creator of the session. Pass the same object that is then connected, because another
 * Run can take over its name.
 *
 * @throws StatusError 403 or 503
 */
export async function requireWorkspaceUse(
  { metadata, spec }: Run,
  { authorizeWorkspace }: WorkspaceAuthorizer,
): Promise<void> {
  if (spec.workspace === undefined) return;
  if (authorizeWorkspace === undefined)
    throw new StatusError(
      failure(403, "Forbidden", `session ${metadata.name} is in a workspace, which this route does not serve`),
    );

  await authorizeWorkspace({ namespace: metadata.namespace ?? "", name: spec.workspace.name });
}
