/** A Retry can give the instances of a matrix other IDs, but their children keep the old IDs in labels and names. */

import type { FormerInstance, JobAttempt, JobStatus } from "../kinds/workflow-run.ts";
import { labels } from "../labels.ts";
import type { NewMeta } from "../meta.ts";

type Jobs = Readonly<Record<string, JobStatus>>;
type Child = { readonly metadata: Pick<NewMeta, "labels"> };

/** Names the instances that have left a matrix. Other instances can have the same IDs, but not the same names. */
export function formerInstancesByName(jobs: Jobs, matrixId: string): Map<string, FormerInstance> {
  const counts = new Map<string, number>();
  const nameOf = ({ id }: FormerInstance) => {
    const count = (counts.get(id) ?? 0) + 1;
    counts.set(id, count);
    if (count > 1) return `${id} (removed ${count})`;
    return jobs[id] === undefined ? id : `${id} (removed)`;
  };
  return new Map(jobs[matrixId]?.former?.map((instance) => [nameOf(instance), instance]));
}

/**
 * Returns a function that finds the job that created a child. The result is a key of `status.jobs` or of
 * {@link formerInstancesByName}.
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

  for (const [id, { attempts = [], attempt, phase, formerId }] of Object.entries(jobs)) {
    if (attempt !== undefined) add(id, formerId, { number: attempt, phase });
    for (const each of attempts) add(id, each.formerId, each);
    for (const [name, instance] of formerInstancesByName(jobs, id)) {
      for (const each of instance.attempts) add(name, each.formerId ?? instance.id, each);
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
