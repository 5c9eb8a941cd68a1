import { group, version } from "#api/labels.ts";
import { persistentWorkspaces, workflowRuns } from "#api/resources.ts";
import { type Access, reviewAccess } from "#kube/access-review.ts";
import type { Requester } from "#kube/requester.ts";
import type { Transport } from "#kube/transport.ts";

/** How long the API server has for a review, in milliseconds: about two seconds, as the specification has it. */
export const reviewTimeoutMs = 2000;

/** The one right that a Run in a workspace needs. */
export const useOfWorkspace = { verb: "use", resource: persistentWorkspaces.plural, subresource: "use" } as const;

/**
 * Asks whether somebody may use a workspace.
 *
 * @throws StatusError, TransportError, MalformedAccessReviewError when there is no answer: then nothing is permitted
 */
export function reviewUse(
  transport: Transport,
  requester: Requester,
  workspace: { readonly namespace: string; readonly name: string },
): Promise<Access> {
  return reviewAccess(transport, requester, { ...workspace, group, version, ...useOfWorkspace }, reviewTimeoutMs);
}

/** Asks whether somebody may create WorkflowRuns; errors as {@link reviewUse}. */
export function reviewStart(transport: Transport, requester: Requester, namespace: string): Promise<Access> {
  return reviewAccess(
    transport,
    requester,
    { namespace, group, version, verb: "create", resource: workflowRuns.plural },
    reviewTimeoutMs,
  );
}
