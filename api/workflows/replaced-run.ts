/** How a schedule entry with `concurrencyPolicy: Replace` asks its WorkflowRun to stop. */

import { parseTime, timestamp } from "#util/time.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { annotations } from "../labels.ts";

/** The request does not apply to a later attempt, or to a run that was created from a copy of the manifest. */
const prefixOf = ({ metadata, status }: WorkflowRun): string => `${metadata.uid}/${status?.attempt ?? 1}/`;

/** Returns the annotation that stops the run's current attempt. */
export const replacedAnnotation = (run: WorkflowRun, now: number): Record<string, string> => ({
  [annotations.replaced]: prefixOf(run) + timestamp(now),
});

/** Returns when the run's current attempt was replaced, in milliseconds since the epoch. */
export function replacedAt(run: WorkflowRun): number | undefined {
  const value = run.metadata.annotations?.[annotations.replaced];
  return value?.startsWith(prefixOf(run)) ? parseTime(value.slice(prefixOf(run).length)) : undefined;
}
