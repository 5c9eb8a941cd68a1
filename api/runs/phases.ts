/** Kept separate from the schema, so that code that only needs the phases does not load the schema library. */
export const runPhases = [
  "Pending",
  "Scheduled",
  "Running",
  "Ready",
  "Finalizing",
  "Paused",
  "Succeeded",
  "Failed",
  "Timeout",
  "Cancelled",
] as const;
