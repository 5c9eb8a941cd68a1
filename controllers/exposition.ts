import type { Controller } from "#kube/controller.ts";
import type { Metric, Sample } from "#process/metrics.ts";
import type { Tally } from "./tally.ts";

const prefix = "kruntimes_controller_";

/** Returns the metrics of each named controller, and the counters that all controllers share. */
export function controllerExposition(controllers: readonly Controller[], tally: Tally): Metric[] {
  const seen = controllers.map((controller) => ({ controller: controller.name, ...controller.metrics() }));
  const each = (value: (one: (typeof seen)[number]) => number): Sample[] =>
    seen.map((one) => ({ labels: { controller: one.controller }, value: value(one) }));
  return [
    {
      name: `${prefix}passes_total`,
      type: "counter",
      help: "Number of reconcile passes, by outcome.",
      samples: seen.flatMap(({ controller, outcomes }) =>
        Object.entries(outcomes).map(([outcome, value]) => ({ labels: { controller, outcome }, value })),
      ),
    },
    counter(
      "pass_seconds_total",
      "Total time spent in reconcile passes.",
      each(({ busyMs }) => busyMs / 1000),
    ),
    counter(
      "overdue_total",
      "Number of reconcile passes that exceeded their deadline.",
      each(({ overdue }) => overdue),
    ),
    gauge(
      "queue_depth",
      "Number of keys waiting to be reconciled.",
      each(({ queue }) => queue.depth),
    ),
    gauge(
      "queue_delayed",
      "Number of keys scheduled to be reconciled later.",
      each(({ queue }) => queue.delayed),
    ),
    ...tally.metrics(prefix),
  ];
}

const counter = (name: string, help: string, samples: readonly Sample[]): Metric => ({
  name: prefix + name,
  type: "counter",
  help,
  samples,
});

const gauge = (name: string, help: string, samples: readonly Sample[]): Metric => ({
  ...counter(name, help, samples),
  type: "gauge",
});
