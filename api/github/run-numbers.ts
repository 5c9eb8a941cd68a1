import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { sha256 } from "#util/hash.ts";

/** Returns a run ID with 15 digits, which shell arithmetic and JSON numbers represent exactly. */
const runIdOf = (uid: string): string => String(10 ** 14 + Number.parseInt(sha256(uid).slice(0, 12), 16));

/** Whether the runs of a workflow have numbers, which cost a write to the Workflow's status. */
export const hasRunNumbers = (spec: WorkflowSpec): boolean => spec.github !== undefined;

/**
 * Adds `github.run_id` and `github.run_number` to a run's snapshot of a Workflow. Every Retry reads the same snapshot.
 */
export function withRunNumbers(spec: WorkflowSpec, uid: string, number: number): WorkflowSpec {
  if (spec.github === undefined) return spec;

  const { settings } = spec.github;
  const context = { ...settings?.context, run_id: runIdOf(uid), run_number: String(number) };
  return { ...spec, github: { ...spec.github, settings: { ...settings, context } } };
}
