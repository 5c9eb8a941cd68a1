import type { Routes } from "./http-server.ts";
import { type Shown, single } from "./metrics.ts";

export interface Probed {
  /** Why the component does not do its work yet; undefined when it does. */
  readonly notReady: () => string | undefined;
  readonly metrics: () => readonly Shown[];
}

/**
 * `/healthz`: the process answers. `/readyz`: it does its work, or waits for it as a standby. `/metrics`: Prometheus.
 * Readiness never asks the API server: an outage there must not take down what works without it.
 */
export function probeRoutes(probed: Probed): Routes {
  return {
    "GET /healthz": () => ({ status: 200, body: "ok\n" }),
    "GET /readyz": () => {
      const why = probed.notReady();
      return why === undefined ? { status: 200, body: "ok\n" } : { status: 503, body: `not ready: ${why}\n` };
    },
    async "GET /metrics"() {
      const { exposition, expositionType, processExposition } = await import("./registry.ts");
      const uptime = single(
        "process_uptime_seconds",
        "gauge",
        "Seconds since the start of the process.",
        process.uptime(),
      );
      return {
        status: 200,
        type: expositionType,
        body: (await exposition([...probed.metrics(), uptime])) + (await processExposition()),
      };
    },
  };
}
