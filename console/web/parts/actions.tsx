import type { ComponentChildren } from "preact";
import { lookupName } from "#api/archive-api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { ask, pathTo } from "../browser/api.ts";
import type { Verb } from "../model/verbs.ts";
import { type ConfirmedAction, ConfirmedActions } from "./confirmed-actions.tsx";

interface Props {
  readonly run: WorkflowRun;
  readonly verbs: readonly Verb[];
  /** What the dialog names as the object of the action. The default is the run. */
  readonly subject?: string;
  readonly onDone?: () => void;
  readonly children?: ComponentChildren;
}

/** Buttons that create WorkflowActions after a confirmation. */
export function Actions({ run, verbs, subject = run.metadata.name, onDone, children }: Props) {
  const post = async (route: string, body: unknown) =>
    (await ask<{ message?: string }>("POST", pathTo(route, run.metadata.namespace ?? "", lookupName(run)), body))
      .message ?? "";
  const actions = verbs.map(
    (verb): ConfirmedAction => ({
      ...verb,
      asksForReason: verb.action === "Stop",
      fields: <VerbFields verb={verb} />,
      ...(verb.action === "Retry" && {
        preview: (form) => post("retry-preview", parametersOf(verb, "", form)?.retry ?? {}),
      }),
      perform: (message, form) =>
        post("actions", { action: verb.action, parameters: parametersOf(verb, message, form) }),
    }),
  );
  return (
    <ConfirmedActions actions={actions} subject={subject} onDone={onDone}>
      {children}
    </ConfirmedActions>
  );
}

function VerbFields({ verb }: { readonly verb: Verb }) {
  if (!verb.offersFailedStep) return null;
  return (
    <label class="check">
      <input type="checkbox" name="fromFailedStep" /> Continue from the failed step, and keep the finished steps
    </label>
  );
}

/** Adds what the user entered in the dialog to the parameters of a verb. */
function parametersOf({ parameters }: Verb, message: string, form: FormData): Verb["parameters"] {
  if (form.has("fromFailedStep")) return { retry: { ...parameters?.retry, fromFailedStep: true } };
  return message === "" ? parameters : { stop: { ...parameters?.stop, message } };
}
