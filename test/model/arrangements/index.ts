import type { AnyArrangements } from "./arranged.ts";
import { attemptArrangements } from "./attempt.ts";
import { batchArrangements } from "./batch.ts";
import { concurrencyArrangements } from "./concurrency.ts";
import { functionArrangements } from "./function.ts";
import { jobArrangements } from "./job.ts";
import { jobFilesArrangements } from "./job-files.ts";
import { jobMatrixArrangements } from "./job-matrix.ts";
import { jobWorkflowArrangements } from "./job-workflow.ts";
import { persistentWorkspaceArrangements } from "./persistent-workspace.ts";
import { runArrangements } from "./run.ts";
import { sessionArrangements } from "./session.ts";
import { sessionOperationArrangements } from "./session-operation.ts";
import { stepArrangements } from "./step.ts";
import { stepActionArrangements } from "./step-action.ts";
import { stepGateArrangements } from "./step-gate.ts";
import { workflowActionArrangements } from "./workflow-action.ts";
import { workflowRunArrangements } from "./workflow-run.ts";

const arrangements: Readonly<Record<string, AnyArrangements>> = {
  run: runArrangements,
  attempt: attemptArrangements,
  concurrency: concurrencyArrangements,
  session: sessionArrangements,
  "session-operation": sessionOperationArrangements,
  batch: batchArrangements,
  function: functionArrangements,
  "persistent-workspace": persistentWorkspaceArrangements,
  "workflow-run": workflowRunArrangements,
  job: jobArrangements,
  "job-files": jobFilesArrangements,
  "job-matrix": jobMatrixArrangements,
  "job-workflow": jobWorkflowArrangements,
  "step-action": stepActionArrangements,
  step: stepArrangements,
  "step-gate": stepGateArrangements,
  "workflow-action": workflowActionArrangements,
};

/**
 * Returns the arrangements that make the real components fire a statechart's events. Missing arrangements fail the run.
 */
export function arrangementsOf(statechart: string): AnyArrangements {
  const found = arrangements[statechart];
  if (found === undefined) throw new RangeError(`test/model/arrangements has nothing for the ${statechart} chart`);
  return found;
}

/** Names of the statecharts that have arrangements, used to find obsolete arrangements. */
export const arrangedStatecharts: readonly string[] = Object.keys(arrangements);
