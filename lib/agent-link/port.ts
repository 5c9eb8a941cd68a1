/**
 * The run-extension-api and the gateway connect to agents by mutual TLS without a CA. Each process generates its own
 * key, and publishes its certificate in an object that an admission policy protects (machines/policies/endpoints.ts).
 * No Secret crosses a namespace, and this works regardless of where the Helm chart's other certificates come from.
 */
import type { Duplex } from "node:stream";
import type { Run, RunEndpoint } from "#api/kinds/run.ts";

/** The components that call agents. */
export const callerNames = ["run-extension-api", "gateway"] as const;
export type CallerName = (typeof callerNames)[number];

/** A release of the platform. */
export interface Installation {
  readonly namespace: string;
  /** The name prefix of the installation's objects. */
  readonly name: string;
}

export interface AgentPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The endpoint from the status of a Run on the Pod. Default: the endpoint in the Pod's Lease. */
  readonly endpoint?: RunEndpoint;
  /** `status.podIP` of the Pod. If it is set, it replaces the host of the endpoint. */
  readonly ip?: string | undefined;
}

/** Opens a connection on which the agent of a Pod speaks HTTP. */
export type AgentLink = (pod: AgentPod) => Promise<Duplex>;

/** Returns the agent that serves a session or function, or undefined if no agent does. */
export function servingAgent({ metadata: { namespace }, status }: Run): AgentPod | undefined {
  const { assignedPod: name, assignedPodUID: uid, endpoint } = status ?? {};
  return namespace && name && uid && endpoint ? { namespace, name, uid, endpoint } : undefined;
}
