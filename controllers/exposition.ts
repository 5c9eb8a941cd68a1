import type { Controller } from "#kube/controller.ts";
import type { Metric, Sample } from "#process/metrics.ts";
import type { Tally } from "./tally.ts";

const prefix = "kruntimes_controller_";

/** Returns the metrics of each named controller, and the counters that all controllers share. */
export function controllerExposition(controllers: readonly Controller[], tally: Tally): Metric[] {
  const snapshots = controllers.map((controller) => ({ controller: controller.name, ...controller.metrics() }));
  const perController = (value: (snapshot: (typeof snapshots)[number]) => number): Sample[] =>
    snapshots.map((snapshot) => ({ labels: { controller: snapshot.controller }, value: value(snapshot) }));
  return [
    {
      name: `${prefix}passes_total`,
      type: "counter",
      help: "Number of reconcile passes, by outcome.",
      samples: snapshots.flatMap(({ controller, outcomes }) =>
        Object.entries(outcomes).map(([outcome, value]) => ({ labels: { controller, outcome }, value })),
      ),
    },
    counter(
      "pass_seconds_total",
      "Total time spent in reconcile passes.",
      perController(({ busyMs }) => busyMs / 1000),
    ),
    counter(
      "overdue_total",
      "Number of reconcile passes that exceeded their deadline.",
      perController(({ overdue }) => overdue),
    ),
    gauge(
      "queue_depth",
      "Number of keys waiting to be reconciled.",
      perController(({ queue }) => queue.depth),
    ),
    gauge(
      "queue_delayed",
      "Number of keys scheduled to be reconciled later.",
      perController(({ queue }) => queue.delayed),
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
