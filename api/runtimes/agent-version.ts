/**
 * During a rolling upgrade, the Pods of the previous release keep working until they are replaced. An agent ignores the
 * fields of a Run that it does not know, and could still report success, so each Pod declares its agent's version.
 */

import { annotations } from "../labels.ts";
import type { AgentPod } from "./agent-pod.ts";

/** Raise this version when the agent learns a field that it must not ignore. */
export const currentAgentVersion = 11;

/** The agent of the previous release. `scripts/install.sh` has the same values. */
export const oldestAgent = { version: 10, release: "0.6.0" } as const;

type Annotated = Pick<AgentPod, "metadata">;

export const agentVersionOf = (pod: Annotated): number =>
  Number(pod.metadata?.annotations?.[annotations.agentVersion]) || 0;

/** Such a Pod exists only if an upgrade has skipped a release. It gets no work. */
export const isAgentTooOld = (pod: Annotated): boolean => agentVersionOf(pod) < oldestAgent.version;
