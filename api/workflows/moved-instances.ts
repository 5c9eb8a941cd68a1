/** A Retry can give the instances of a matrix other IDs, but their children keep the old IDs in labels and names. */

import type { FormerInstance, JobAttempt, JobStatus } from "../kinds/workflow-run.ts";
import { labels } from "../labels.ts";
import type { NewMeta } from "../meta.ts";

type Jobs = Readonly<Record<string, JobStatus>>;
type Child = { readonly metadata: Pick<NewMeta, "labels"> };

/** Names an instance that has left its matrix, so that it differs from the instance that now has its ID. */
export const formerName = (jobs: Jobs, { id }: FormerInstance): string =>
  jobs[id] === undefined ? id : `${id} (removed)`;

/**
 * Returns a function that finds the job that created a child. The result is a key of `status.jobs` or a
 * {@link formerName}.
 */
export function jobIdFinder(jobs: Jobs = {}): (child: Child) => string {
  const creators = new Map<string, string>();
  const add = (
    name: string,
    labelledId: string | undefined,
    { number, phase }: Pick<JobAttempt, "number" | "phase">,
  ) => {
    // A Skip creates no children, and can use a number that another instance has used under the same ID.
    if (labelledId !== undefined && phase !== "Skipped") creators.set(`${labelledId} ${number}`, name);
  };

  for (const [id, { attempts = [], former = [], attempt, phase, formerId }] of Object.entries(jobs)) {
    if (attempt !== undefined) add(id, formerId, { number: attempt, phase });
    for (const each of attempts) add(id, each.formerId, each);
    for (const instance of former) {
      for (const each of instance.attempts) add(formerName(jobs, instance), each.formerId ?? instance.id, each);
    }
  }

  return ({ metadata }) => {
    const { [labels.job]: id = "", [labels.attempt]: attempt = 1 } = metadata.labels ?? {};
    return creators.get(`${id} ${attempt}`) ?? id;
  };
}

/** Records the ID under which an attempt ran, when its instance moves from one ID to another. */
export function withFormerId<T extends JobStatus | JobAttempt>(attempt: T, from: string, to: string): T {
  const { formerId = from, ...rest } = attempt;
  return (formerId === to ? rest : { ...rest, formerId }) as T;
}
