/**
 * Metric definitions. Components keep plain numbers, which are collected on each scrape. `registry.ts` serializes them.
 */
import type { Histogram } from "prom-client";

export interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface Metric {
  /** `kruntimes_...`, with its unit; counters end in `_total`. */
  readonly name: string;
  readonly type: "counter" | "gauge";
  readonly help: string;
  readonly samples: readonly Sample[];
}

export type ExposedMetric = Metric | Histogram;

/** A metric with one value and no labels. */
export const single = (name: string, type: Metric["type"], help: string, value: number): Metric => ({
  name,
  type,
  help,
  samples: [{ value }],
});

/** A metric with one label, and a value for each label value. */
export const by = (
  label: string,
  name: string,
  type: Metric["type"],
  help: string,
  values: Readonly<Record<string, number>>,
): Metric => ({
  name,
  type,
  help,
  samples: Object.entries(values).map(([key, value]) => ({ labels: { [label]: key }, value })),
});
