import { by, type Metric, single } from "#process/metrics.ts";
import type { SchedulerMetrics } from "./metrics.ts";

const prefix = "kruntimes_scheduler_";

/** Returns the scheduler's metrics for a scrape. */
export function schedulerExposition(metrics: SchedulerMetrics): Metric[] {
  const { placed, waited, pending, sleeping, active, inFlight } = metrics;
  return [
    by("result", `${prefix}decisions_total`, "counter", "Number of scheduling decisions, by result.", {
      placed,
      waited,
    }),
    single(
      `${prefix}decision_seconds_total`,
      "counter",
      "Total time spent on scheduling decisions.",
      metrics.decisionMs / 1000,
    ),
    single(
      `${prefix}slowest_decision_seconds`,
      "gauge",
      "Duration of the slowest decision.",
      metrics.slowestDecisionMs / 1000,
    ),
    by("kind", `${prefix}writes_total`, "counter", "Number of Run status writes, by kind.", metrics.written),
    single(
      `${prefix}write_conflicts_total`,
      "counter",
      "Number of writes that hit a version conflict.",
      metrics.conflicts,
    ),
    single(`${prefix}write_failures_total`, "counter", "Number of failed writes.", metrics.failures),
    single(
      `${prefix}wakeups_total`,
      "counter",
      "Number of times an event requeued a group of waiting Runs with the same scheduling requirements.",
      metrics.woken,
    ),
    by("state", `${prefix}runs`, "gauge", "Number of Runs, by scheduling state.", { pending, sleeping, active }),
    single(`${prefix}writes_in_flight`, "gauge", "Number of writes in progress.", inFlight),
  ];
}
