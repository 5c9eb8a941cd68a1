import type { JobSpec } from "#api/kinds/job.ts";
import { invalid } from "#api/validation/rule.ts";
import type { Work } from "#api/work.ts";
import type { FieldError } from "./field-error.ts";
import type { ActionPlan, WorkflowPlan } from "./plan.ts";

/**
 * The maximum nesting depth of Workflows, including the top level. Each level is a separate WorkflowRun that users have
 * to navigate.
 */
export const maxLevels = 4;

/** What came of a name after `uses`. */
export type Used<Plan> =
  | { readonly kind: "plan"; readonly plan: Plan }
  /** Nobody looked: what is used may come later. */
  | { readonly kind: "unchecked" }
  | { readonly kind: "wrong"; readonly message: string; readonly advice: string };

/** Finds what jobs and steps use. */
export interface Uses {
  action(name: string): Used<ActionPlan>;
  workflow(name: string): Used<WorkflowPlan>;
  /** Compiles all that jobs use, step by step, so that the answers are there when they are asked for. */
  prepare(jobs: Readonly<Record<string, JobSpec>>): Work<void>;
}

/** For the steps of an Action, which cannot have `uses`. */
export const unchecked: Uses = {
  action: () => ({ kind: "unchecked" }),
  workflow: () => ({ kind: "unchecked" }),
  *prepare() {},
};

/** The error of a `uses` that leads nowhere, if it does. */
export function useErrors(used: Used<unknown>, path: string): FieldError[] {
  return used.kind === "wrong" ? [invalid(path, used.message, used.advice)] : [];
}
