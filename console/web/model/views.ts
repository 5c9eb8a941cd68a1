/** The lists, in navigation order. */
export const views = {
  workflowruns: "Workflow runs",
  workflows: "Workflows",
  runs: "Runs",
  batches: "Batches",
  functions: "Functions",
  runtimes: "Runtimes",
  persistentworkspaces: "Workspaces",
} as const;
export type View = keyof typeof views;
