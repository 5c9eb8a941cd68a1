import type { MeasuredLifecycle } from "./lifecycle.ts";

export const persistentWorkspace: MeasuredLifecycle = {
  statecharts: ["persistent-workspace"],
  roots: [],
  boundaries: {},
  impossible: {},
};
