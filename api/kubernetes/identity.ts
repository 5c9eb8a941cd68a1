/** The names of users and groups that kruntimes stores. */

/** The maximum length of the name of a user or group. */
export const maxIdentityLength = 512;

/** The maximum number of groups that are recorded for the creator of a WorkflowAction. */
export const maxRequesterGroups = 512;

/** The submitter of the runs that a schedule starts. A run without a submitter could have been created by anyone. */
export const scheduleSubmitter = "system:kruntimes:schedule";

/** Represents a user whose name was not recorded. */
export const unknownUser = "<unknown>";
