import type { MeasuredLifecycle } from "./lifecycle.ts";

export const run: MeasuredLifecycle = {
  statecharts: ["run"],
  roots: [],
  boundaries: {},
  impossible: {},
};
