import { keepPublished } from "#agent-link/agent-lease.ts";
import { annotations, labels } from "#api/labels.ts";
import type { AgentDeps } from "./deps.ts";

/**
 * Publishes the executor's confinement in the Pod's Lease, from which the controller derives the Runtime's condition.
 */
export function reportConfinement(
  deps: Pick<AgentDeps, "client" | "clock" | "logger" | "executor" | "self">,
): Promise<void> {
  const { namespace, pod: name, podUid: uid, runtime } = deps.self;
  return keepPublished(deps, { namespace, name, uid }, async () => {
    const { confinement: value } = await deps.executor.health();
    return value && { annotation: annotations.confinementReport, value, labels: { [labels.runtime]: runtime } };
  });
}
