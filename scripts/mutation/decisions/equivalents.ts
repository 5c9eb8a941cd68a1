/**
 * The mutants that do not change behavior, by ID, each with the reason. An ID changes when the mutant's line changes.
 */
export const equivalents: Readonly<Record<string, string>> = {
  "90c5cbf5": "The plan of a run never changes, so every job in the status has a plan.",
  "406796ca": "A `startTime` of undefined is not stored.",
  "0eb1b85a": "A step has the reason WaitsForResume only while it is Suspended.",
  "381af00b": "A `matrix` of undefined is not stored.",
  "602ac546": "The controller and the preview always pass the called runs of a run that a Skip can reopen.",
  "5fb6fbbc": "Every caller passes the deadline to `hasPassed`, which treats NaN like a missing deadline.",
};
