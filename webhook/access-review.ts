import { group, version } from "#api/labels.ts";
import { useOfWorkspace } from "#api/workspaces/permission.ts";
import { type Access, reviewAccess } from "#kube/access-review.ts";
import type { Requester } from "#kube/requester.ts";
import type { Transport } from "#kube/transport.ts";

export interface ReviewedResource {
  readonly group: string;
  readonly plural: string;
}

/** The timeout of a review, in milliseconds. The specification requires about two seconds. */
export const reviewTimeoutMs = 2000;

/**
 * Checks whether a user may use a workspace.
 *
 * @throws StatusError, TransportError, MalformedAccessReviewError if there is no valid response, in which case nothing
 * is permitted
 */
export function reviewUse(
  transport: Transport,
  requester: Requester,
  workspace: { readonly namespace: string; readonly name: string },
): Promise<Access> {
  return reviewAccess(transport, requester, { ...workspace, ...useOfWorkspace }, reviewTimeoutMs);
}

/** Checks whether a user may get an object. Throws the same errors as {@link reviewUse}. */
export function reviewGet(
  transport: Transport,
  requester: Requester,
  resource: ReviewedResource,
  object: { readonly namespace: string; readonly name: string },
): Promise<Access> {
  const attributes = { ...object, group: resource.group, version, verb: "get", resource: resource.plural };
  return reviewAccess(transport, requester, attributes, reviewTimeoutMs);
}

/** Checks whether a user may create objects of a kruntimes resource. Throws the same errors as {@link reviewUse}. */
export function reviewCreate(
  transport: Transport,
  requester: Requester,
  namespace: string,
  resource: string,
): Promise<Access> {
  return reviewAccess(transport, requester, { namespace, group, version, verb: "create", resource }, reviewTimeoutMs);
}
