import type { Routes } from "#process/http-server.ts";
import { by, single } from "#process/metrics.ts";
import { probeRoutes, readiness } from "#process/probes.ts";
import type { StoreErrors } from "#stores/counted.ts";
import type { Agent } from "./agent.ts";
import type { Drain } from "./drain.ts";

/**
 * How long the readiness probe of a starting Pod waits for the agent. The kubelet probes every 2 seconds, so a probe is
 * almost always waiting, and the Pod is ready as soon as its agent is.
 */
const holdProbeMs = 1800;

/**
 * The routes that the kubelet calls. Programs in the Pod can reach the same port, so these routes reveal no secrets,
 * and they trigger only actions that are due anyway.
 */
export function agentRoutes(
  agent: Pick<Agent, "ready" | "whenStarted" | "activeRuns">,
  drain: Drain,
  storeErrors: StoreErrors,
): Routes {
  const notReady = () =>
    agent.ready
      ? undefined
      : "the executor is not healthy, the disk is nearly full, or the initial sync has not finished";
  const routes = probeRoutes({
    notReady,
    metrics: () => [
      single("kruntimes_agent_ready", "gauge", "1 if the Pod accepts Runs, and 0 otherwise.", agent.ready ? 1 : 0),
      single("kruntimes_agent_active_runs", "gauge", "Number of active Runs in the Pod.", agent.activeRuns),
      by(
        "operation",
        "kruntimes_agent_store_errors_total",
        "counter",
        "Number of requests to the artifact store that failed or were rejected.",
        storeErrors,
      ),
    ],
  });
  return {
    ...routes,
    async "GET /readyz"() {
      await agent.whenStarted(holdProbeMs);
      return readiness(notReady());
    },
    "GET /drain": async () => ({ status: 200, body: `${await drain.request()}\n` }),
  };
}
