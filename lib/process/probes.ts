import type { Routes } from "./http-server.ts";
import { type ExposedMetric, single } from "./metrics.ts";

export interface ProbeTarget {
  /** Returns the reason why the component is not ready, or undefined if it is ready. */
  readonly notReady: () => string | undefined;
  readonly metrics: () => readonly ExposedMetric[];
}

/** Returns the response to a readiness probe. */
export const readiness = (notReady: string | undefined) =>
  notReady === undefined ? { status: 200, body: "ok\n" } : { status: 503, body: `not ready: ${notReady}\n` };

/**
 * Returns the probe routes. `/healthz` reports that the process responds, `/readyz` that it is working or on standby,
 * and `/metrics` serves Prometheus. Readiness never queries the API server, so that an outage does not take down
 * features that work without it.
 */
export function probeRoutes(target: ProbeTarget): Routes {
  return {
    "GET /healthz": () => ({ status: 200, body: "ok\n" }),
    "GET /readyz": () => readiness(target.notReady()),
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
        body: (await exposition([...target.metrics(), uptime])) + (await processExposition()),
      };
    },
  };
}
