/** The kinds that can be watched, by plural name. */
export const watchable = [
  "workflowruns",
  "workflowactions",
  "workflows",
  "runs",
  "functions",
  "batches",
  "runtimes",
  "persistentworkspaces",
  "pods",
  "events",
] as const;
export type Watchable = (typeof watchable)[number];
