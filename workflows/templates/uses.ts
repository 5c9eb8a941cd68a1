import type { JobSpec } from "#api/kinds/job.ts";
import { invalid } from "#api/validation/rule.ts";
import type { Work } from "#util/work.ts";
import type { FieldError } from "../compile/field-error.ts";
import type { ActionPlan, WorkflowPlan } from "../plan.ts";

/**
 * The maximum nesting depth of Workflows, including the top level. Each level is a separate WorkflowRun that users have
 * to navigate.
 */
export const maxLevels = 4;

/** The result of resolving a name in `uses`. */
export type UsesResult<Plan> =
  | { readonly kind: "plan"; readonly plan: Plan }
  /** The name was not looked up, because the template may be created later. */
  | { readonly kind: "unchecked" }
  | { readonly kind: "wrong"; readonly message: string; readonly advice: string };

/** Resolves the templates that jobs and steps use. */
export interface Uses {
  action(name: string): UsesResult<ActionPlan>;
  workflow(name: string): UsesResult<WorkflowPlan>;
  /** Incrementally compiles all templates that the jobs use, so that the results are ready when requested. */
  prepare(jobs: Readonly<Record<string, JobSpec>>): Work<void>;
}

/** For the steps of an Action, which cannot have `uses`. */
export const unchecked: Uses = {
  action: () => ({ kind: "unchecked" }),
  workflow: () => ({ kind: "unchecked" }),
  *prepare() {},
};

/** Returns the error for a `uses` that cannot be resolved, if any. */
export function useErrors(used: UsesResult<unknown>, path: string): FieldError[] {
  return used.kind === "wrong" ? [invalid(path, used.message, used.advice)] : [];
}
