import { step } from "#machines/lib/settle.ts";
import { workflowRunMachine } from "#machines/workflow-run/machine.ts";
import type { ActionContext, Applied } from "./request.ts";

/** Suspend: running steps continue, but nothing new starts. */
export function suspend({ run, snapshot: before, now }: ActionContext): Applied {
  const { snapshot, changed, taken } = step(workflowRunMachine, before, { type: "SUSPEND", now });
  const { name } = run.metadata;
  const message = changed ? `WorkflowRun ${name} is suspended` : `WorkflowRun ${name} was already suspended`;
  return { snapshot, taken, message };
}
