import type { MeasuredLifecycle } from "./lifecycle.ts";

export const job: MeasuredLifecycle = {
  statecharts: ["job", "job-matrix", "job-workflow"],
  roots: [],
  boundaries: {},
  impossible: {},
};
