import type { ComponentChildren } from "preact";
import { lookupName } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import type { Verb } from "../model/verbs.ts";
import { type ConfirmedAction, ConfirmedActions } from "./confirmed-actions.tsx";
import { Field } from "./field.tsx";

interface Props {
  readonly run: WorkflowRun;
  readonly verbs: readonly Verb[];
  /** What the dialog names as the object of the action. The default is the run. */
  readonly subject?: string;
  /** A comment that the user has already typed. */
  readonly reason?: string;
  readonly onDone?: () => void;
  readonly children?: ComponentChildren;
}

/** Buttons that create WorkflowActions after a confirmation. */
export function Actions({ run, verbs, subject = run.metadata.name, reason, onDone, children }: Props) {
  return (
    <ConfirmedActions actions={confirmedVerbs(run, verbs, reason)} subject={subject} onDone={onDone}>
      {children}
    </ConfirmedActions>
  );
}

/** What the dialog of each verb shows. */
const dialogs: Readonly<Record<Verb["action"], { readonly asksForReason: boolean; readonly hasPreview: boolean }>> = {
  Suspend: { asksForReason: false, hasPreview: false },
  Resume: { asksForReason: false, hasPreview: false },
  Stop: { asksForReason: true, hasPreview: false },
  Terminate: { asksForReason: false, hasPreview: false },
  Retry: { asksForReason: false, hasPreview: true },
  Skip: { asksForReason: true, hasPreview: true },
};

const overrides = [
  {
    name: "ignoreCleanup",
    reasons: ["CleanupHasRun", "CannotContinueJob"],
    label: "Ignore cleanup that has run, because it has undone nothing",
  },
  {
    name: "ignoreContinuation",
    reasons: ["WorkflowContinued"],
    label: "Ignore the later run, and repeat its work with the old code",
  },
] as const;

/** Adds the dialog and the request to each verb. */
export function confirmedVerbs(run: WorkflowRun, verbs: readonly Verb[], reason?: string): ConfirmedAction[] {
  const post = async (route: string, body: unknown) =>
    (await apiRequest<{ message?: string }>("POST", pathTo(route, run.metadata.namespace ?? "", lookupName(run)), body))
      .message ?? "";
  return verbs.map(
    (verb): ConfirmedAction => ({
      ...verb,
      asksForReason: dialogs[verb.action].asksForReason,
      reason,
      fields: () => <VerbFields verb={verb} />,
      ...(dialogs[verb.action].hasPreview && {
        overrides,
        async preview(form) {
          const message = await post("action-preview", parametersOf(verb, "", form) ?? {});
          return { view: message, id: message };
        },
      }),
      perform: (message, form, plan) =>
        post("actions", { action: verb.action, parameters: parametersOf(verb, message, form), plan }),
    }),
  );
}

const outputField = (name: string) => `Output ${name}`;

function VerbFields({ verb: { outputs, gates = [], offersFailedStep } }: { readonly verb: Verb }) {
  return (
    <>
      {outputs?.names.map((name) => (
        <Field key={name} name={outputField(name)} description={undefined} options={undefined} preset="" />
      ))}
      {gates.map(({ name, request }) => (
        <label key={request} class="check">
          <input type="checkbox" name="request" value={request} /> Also approve the gate {name}, with its default values
        </label>
      ))}
      {offersFailedStep && (
        <label class="check">
          <input type="checkbox" name="fromFailedStep" /> Continue from the failed step, and keep the finished steps
        </label>
      )}
    </>
  );
}

/** Adds what the user entered in the dialog to the parameters of a verb. */
function parametersOf(
  { action, parameters, outputs, gates }: Verb,
  message: string,
  form: FormData,
): Verb["parameters"] {
  const flags = ["fromFailedStep", ...overrides.map(({ name }) => name)].filter((name) => form.has(name));
  const checked = Object.fromEntries(flags.map((name) => [name, true]));
  if (parameters?.skip && outputs) {
    const values = outputs.names.map((name) => [name, String(form.get(outputField(name)) ?? "")] as const);
    const outputParameters = Object.fromEntries(values.filter(([, value]) => value !== "" || !outputs.omitsEmpty));
    return { skip: { ...parameters.skip, ...checked, outputParameters, ...(message !== "" && { message }) } };
  }

  if (action === "Retry") return flags.length === 0 ? parameters : { retry: { ...parameters?.retry, ...checked } };
  if (gates !== undefined) return { resume: { requests: form.getAll("request").map(String) } };

  if (message === "") return parameters;
  return parameters?.resume
    ? { resume: { ...parameters.resume, message } }
    : { stop: { ...parameters?.stop, message } };
}
