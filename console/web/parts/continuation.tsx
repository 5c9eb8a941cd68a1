import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEndedWithoutSuccess } from "#api/workflows/continuation.ts";
import type { ContinuationResponse } from "#console/protocol.ts";
import { useFetched } from "../live/fetched.ts";
import { continuationPath } from "../live/retry-checks.ts";
import { OriginLink } from "./reuse.tsx";

/** Links to the run that has taken over the work of a failed run, before anyone repeats that work. */
export function Continuation({ run }: { readonly run: WorkflowRun }) {
  const { namespace = "" } = run.metadata;
  const path = continuationPath(run);
  const responses = useFetched<ContinuationResponse>(hasEndedWithoutSuccess(run) ? [path] : []);
  const later = responses.get(path)?.value?.run;
  if (later === undefined) return null;

  return (
    <p class="notice" role="note">
      WorkflowRun <OriginLink namespace={namespace} origin={later} /> {later.outcome} has already continued this run.
    </p>
  );
}
