/** Decides which jobs a run leaves out because it was started for other jobs. Forecasts use the same rules. */

/** A job, and the lists with which its run selects jobs. A list is absent if it is not set. */
export interface JobSelection {
  readonly id: string;
  /** kruntimes has added the job to the run. */
  readonly isImplicit?: boolean;
  /** The jobs in `spec.onlyJobs`, with their direct and indirect dependencies. */
  readonly onlyJobs?:
    | readonly { readonly id: string; readonly ancestors?: readonly string[] | undefined }[]
    | undefined;
  /** The jobs in `github.onlyJobs`. */
  readonly githubJobs?: readonly string[] | undefined;
}

export const notSelectedMessage = "--job does not select this job";

export const isOutsideOnlyJobs = ({ id, isImplicit, onlyJobs }: JobSelection): boolean =>
  !isImplicit && onlyJobs?.some((selected) => selected.id === id || selected.ancestors?.includes(id)) === false;

export const isOutsideGithubJobs = ({ id, githubJobs }: JobSelection): boolean => githubJobs?.includes(id) === false;
