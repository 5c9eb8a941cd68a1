import { holds } from "../conditions.ts";
import { headOf, type JobContext } from "./context.ts";

/** Evaluates `continue-on-error` for a job that is failing. Returns the marker for its event, or nothing. */
export function continuedMarker(context: JobContext): { readonly continued?: true } {
  const isPassed = holds(context.job.continueOnError, () => ({ ok: true, values: headOf(context) }));
  return isPassed ? { continued: true } : {};
}
