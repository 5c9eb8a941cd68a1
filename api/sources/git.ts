/** The names and limits of a Workflow's Git source. */

/** The ID of the job that a Workflow with `source.git` gets. */
export const sourceJobId = "source";

export const fetchStepName = "fetch";

/** The artifact that has the files of the commit. Runs share it, and it never expires, because a Retry needs it. */
export const gitSourceArtifact = "kruntimes-git-source";

/** The maximum number of different sources in a top-level run, with its called Workflows and its Retries. */
export const maxGitSources = 64;
