/**
 * The transitions that the last release allowed. Written by `npm run statecharts:release`. Do not edit the data by
 * hand.
 */
import type { ReleasedStatechart } from "./lib/union.ts";
import charts from "./released/charts.json" with { type: "json" };

export interface Released {
  /** Version of the release; null before the first one. */
  readonly release: string | null;
  readonly charts: Readonly<Record<string, ReleasedStatechart>>;
}

export const released: Released = charts;
