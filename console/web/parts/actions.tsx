import { lookupName } from "#api/archive-api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { ask, pathTo } from "../browser/api.ts";
import type { Verb } from "../model/verbs.ts";
import { ConfirmedActions } from "./confirmed-actions.tsx";

interface Props {
  readonly run: WorkflowRun;
  readonly verbs: readonly Verb[];
  /** What the dialog names as the object of the action. The default is the run. */
  readonly subject?: string;
  readonly onDone?: () => void;
}

/** Buttons that create WorkflowActions after a confirmation. */
export function Actions({ run, verbs, subject = run.metadata.name, onDone }: Props) {
  const path = pathTo("actions", run.metadata.namespace ?? "", lookupName(run));
  const actions = verbs.map(({ action, parameters: given, ...verb }) => ({
    ...verb,
    asksForReason: action === "Stop",
    async perform(message: string) {
      const parameters = message === "" ? given : { stop: { ...given?.stop, message } };
      return (await ask<{ message?: string }>("POST", path, { action, parameters })).message;
    },
  }));
  return <ConfirmedActions actions={actions} subject={subject} onDone={onDone} />;
}
