/** The limits and names with which artifacts get a retention. */

export const maxRetentionDays = 3650;
export const secondsPerDay = 86_400;

/** The maximum length of a WorkflowRun's `status.expiredArtifacts`. */
export const maxExpiryRecords = 16;

/**
 * The directory in KRUNTIME_ARTIFACTS_DIR in which a file with the name of an artifact contains its retention in days.
 */
export const retentionDirectory = ".kruntimes-retention";
