import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";

/** Returns the deprecated fields that a reconcile has honored. Starting suspended is not deprecated. */
export function deprecatedUse(old: WorkflowRunStatus | undefined, next: WorkflowRunStatus): ("suspend" | "shutdown")[] {
  const hadStarted = old !== undefined && old.phase !== "Pending";
  return [
    ...(hadStarted && next.observedSpecSuspend !== old.observedSpecSuspend ? (["suspend"] as const) : []),
    ...(next.observedSpecShutdown !== old?.observedSpecShutdown && next.observedSpecShutdown !== undefined
      ? (["shutdown"] as const)
      : []),
  ];
}
