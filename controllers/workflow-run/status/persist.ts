/** The third stage of a reconcile stores the status of a WorkflowRun, and reports its changes as Events. */
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import { protect } from "#controllers/archive/protection.ts";
import type { ControllerDeps } from "#controllers/informers.ts";
import { gatesWait, recordEvent, workflowEnd } from "#controllers/status-events.ts";
import { isTransient } from "#kube/transport.ts";
import { moveEvents } from "../job/move-events.ts";
import { writeCostMs } from "../pace.ts";
import { type ObservedState, planIn } from "../run/context.ts";
import { type ControllerState, recallOutages } from "../state.ts";
import { writeStatus } from "./write.ts";

export async function persist(
  state: ControllerState,
  observed: ObservedState,
  status: WorkflowRunStatus,
): Promise<void> {
  const { deps, informers } = state;
  const { client, clock } = deps;
  const run = await protect(deps, informers, observed.run, status);

  const reported = withKstatus("WorkflowRun", status, clock.now());
  const writeStart = clock.monotonic();
  const written = await writeStatus(client, run, reported, planIn(observed.graph)).catch((error: unknown) => {
    if (isTransient(error)) recallOutages(state, run).isCutOff = true;
    throw error;
  });

  // A run that was deleted during the write has been forgotten, and must not be remembered again.
  const memory = state.memories.get(run.metadata.uid);
  if (memory !== undefined) memory.writeMs = writeCostMs(status, clock.monotonic() - writeStart);

  informers.workflowRuns.noteWrite(written, run.metadata.resourceVersion);
  recordEvents(deps, run, status);
}

function recordEvents(deps: ControllerDeps, run: WorkflowRun, status: WorkflowRunStatus): void {
  const events = [gatesWait(run.status, status), ...moveEvents(run.status, status), workflowEnd(run.status, status)];
  for (const event of events) if (event !== undefined) recordEvent(deps.recorder, workflowRuns, run, event);
}
