/** A Retry can give the instances of a matrix other IDs, but their children keep the old IDs in labels and names. */

import type { JobAttempt, JobStatus } from "../kinds/workflow-run.ts";
import { labels } from "../labels.ts";
import type { NewMeta } from "../meta.ts";

type Child = { readonly metadata: Pick<NewMeta, "labels"> };

/** Identifies an attempt of a job by the ID that the job had at that time. */
export const attemptKey = (id: string, attempt: number | string): string => `${id} ${attempt}`;

export const attemptKeyOf = ({ metadata }: Child): string =>
  attemptKey(metadata.labels?.[labels.job] ?? "", metadata.labels?.[labels.attempt] ?? 1);

/** Returns a function that finds the key in `status.jobs` of the job that created a child. */
export function jobIdFinder(jobs: Readonly<Record<string, JobStatus>> = {}): (child: Child) => string {
  const moved = new Map<string, string>();
  for (const [id, { attempts = [], attempt, formerId }] of Object.entries(jobs)) {
    for (const each of [...attempts, { number: attempt, formerId }]) {
      if (each.formerId !== undefined && each.number !== undefined)
        moved.set(attemptKey(each.formerId, each.number), id);
    }
  }

  return (child) => moved.get(attemptKeyOf(child)) ?? child.metadata.labels?.[labels.job] ?? "";
}

/** Records the ID under which an attempt ran, when its instance moves from one ID to another. */
export function withFormerId<T extends JobStatus | JobAttempt>(attempt: T, from: string, to: string): T {
  const { formerId = from, ...rest } = attempt;
  return (formerId === to ? rest : { ...rest, formerId }) as T;
}
