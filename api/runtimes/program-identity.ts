/** The rules for the ServiceAccount that a Runtime offers to its programs. */

import type { IdentityRequest, RuntimeIdentity } from "../kinds/program-identity.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import { forbidden } from "../validation/rule.ts";
import { type AgentPod, agentFlag } from "./agent-pod.ts";

/** Returns why a Runtime cannot provide the identity that a Run requests. */
export function identityErrors(
  request: IdentityRequest | undefined,
  runtime: string,
  offered: RuntimeIdentity | undefined,
): FieldError[] {
  if (request === undefined || offeredIdentityKeys(offered).includes(identityKey(request))) return [];
  if (offered === undefined) {
    const advice = "Set spec.identity.serviceAccountName of the Runtime.";
    return [forbidden("spec.identity", `Runtime ${runtime} has no identity for programs`, advice)];
  }

  const message = `Runtime ${runtime} does not allow the audience ${request.audience}`;
  return [forbidden("spec.identity.audience", message, "Add it to spec.identity.audiences of the Runtime.")];
}

/**
 * Like a Secret, an identity is available only on Pods that were created with it, so it is scheduled like a reference.
 */
export const identityKey = ({ audience }: IdentityRequest): string =>
  audience === undefined ? "an identity" : `audience/${audience}`;

export const offeredIdentityKeys = (offered: RuntimeIdentity | undefined): string[] =>
  offered === undefined ? [] : [{}, ...(offered.audiences ?? []).map((audience) => ({ audience }))].map(identityKey);

/** Returns the agent's flag `--identity=ACCOUNT,AUDIENCE...`. */
export const identityArgs = (offered: RuntimeIdentity | undefined): string[] =>
  offered ? [`--identity=${[offered.serviceAccountName, ...(offered.audiences ?? []).toSorted()].join(",")}`] : [];

export function parseIdentityFlag(value: string | undefined): RuntimeIdentity | undefined {
  const [serviceAccountName, ...audiences] = value?.split(",") ?? [];
  return serviceAccountName ? { serviceAccountName, audiences } : undefined;
}

export const identityOfPod = (pod: AgentPod): RuntimeIdentity | undefined =>
  parseIdentityFlag(agentFlag(pod, "identity"));
