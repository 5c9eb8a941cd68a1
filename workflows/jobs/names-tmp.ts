import { textNamesTmp } from "#api/runs/tmp.ts";
import type { JobPlan, WorkflowPlan } from "../plan.ts";

/** These keys hold text for people. */
const labelKeys = new Set(["name", "firstLine", "description", "message", "run-name"]);

/** Every reconcile asks again, and the instances of a matrix share their parts. */
const results = new WeakMap<object, boolean>();

/** Whether /tmp appears in a job's steps, Actions, variables or matrix, or in its workflow's variables or default inputs. */
export function namesTmp(job: JobPlan, { env, inputs, github }: WorkflowPlan): boolean {
  const parts = [job.work, job.env, job.strategy, job.github, env, inputs, github?.workflow];
  return parts.some((part) => {
    if (part === undefined) return false;
    if (!results.has(part)) results.set(part, containsTmp(part));
    return results.get(part);
  });
}

function containsTmp(value: unknown): boolean {
  if (typeof value === "string") return textNamesTmp(value);
  if (typeof value !== "object" || value === null) return false;
  if (value instanceof Map) return value.values().some(containsTmp);
  return Object.entries(value).some(([key, member]) => !labelKeys.has(key) && containsTmp(member));
}
