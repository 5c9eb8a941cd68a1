/** The mutants that do not change behavior, by ID, each with the reason. An ID changes when the mutant's line changes. */
export const equivalents: Readonly<Record<string, string>> = {};
