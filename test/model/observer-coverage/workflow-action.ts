import type { MeasuredLifecycle } from "./lifecycle.ts";

export const workflowAction: MeasuredLifecycle = {
  statecharts: ["workflow-action"],
  roots: ["controllers/workflow-run/actions/request.ts#requestOf", "workflows/retry/"],
  boundaries: {},
  impossible: {},
};
