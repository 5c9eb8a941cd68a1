import type { JobPlan, WorkflowPlan } from "../plan.ts";

/** Matches the path /tmp, but not `build/tmp`, `$HOME/tmp` or the unused default of `${TMPDIR:-/tmp}`. */
const tmpPath = /(?<![\w.~*)}]|TMPDIR:?-)\/tmp(?![\w.-])/;

/** Every reconcile asks again, and the instances of a matrix share their parts. */
const results = new WeakMap<object, boolean>();

/** Whether /tmp appears in a job's steps, Actions, variables or matrix, or in its workflow's variables or inputs. */
export function namesTmp(job: JobPlan, { env, inputs, github }: WorkflowPlan): boolean {
  const parts = [job.work, job.env, job.strategy, job.github, env, inputs, github?.workflow];
  return parts.some((part) => {
    if (part === undefined) return false;
    if (!results.has(part)) results.set(part, containsTmp(part));
    return results.get(part);
  });
}

function containsTmp(value: unknown): boolean {
  if (typeof value === "string") return tmpPath.test(value);
  if (typeof value !== "object" || value === null) return false;
  return (value instanceof Map ? [...value.values()] : Object.values(value)).some(containsTmp);
}
