import { useEffect, useRef, useState } from "preact/hooks";
import { lookupName } from "#api/archive-api.ts";
import { errorMessage } from "#api/error-message.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { ask, pathTo } from "../browser/api.ts";
import type { Verb } from "../model/verbs.ts";

interface Props {
  readonly run: WorkflowRun;
  readonly verbs: readonly Verb[];
  /** What the dialog names as the object of the action. The default is the run. */
  readonly subject?: string;
  readonly onDone?: () => void;
}

/** Buttons that create WorkflowActions after a confirmation. */
export function Actions({ run, verbs, subject = run.metadata.name, onDone }: Props) {
  const [chosen, setChosen] = useState<Verb>();
  const [result, setResult] = useState<string>();
  const box = useRef<HTMLDivElement>(null);
  const close = (message?: string) => {
    setChosen(undefined);
    setResult(message);
    if (message === undefined) return;
    // The action replaces the button that had the focus.
    box.current?.focus();
    onDone?.();
  };
  return (
    <div class="actions" ref={box} tabIndex={-1}>
      {/* The page shows the new state, so only screen readers need the message. */}
      <span role="status" class="unseen">
        {result}
      </span>
      {verbs.map((verb) => (
        <button key={verb.label} type="button" class={verb.ends ? "danger" : ""} onClick={() => setChosen(verb)}>
          {verb.label}
        </button>
      ))}
      {chosen !== undefined && <Confirm verb={chosen} run={run} subject={subject} onClose={close} />}
    </div>
  );
}

interface ConfirmProps {
  readonly verb: Verb;
  readonly run: WorkflowRun;
  readonly subject: string;
  /** Called with the result, or with nothing if the user cancelled. */
  readonly onClose: (message?: string) => void;
}

function Confirm({ verb, run, subject, onClose }: ConfirmProps) {
  const { label, action, meaning, ends } = verb;
  const dialog = useRef<HTMLDialogElement>(null);
  const result = useRef<string>(undefined);
  const [message, setMessage] = useState("");
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  useEffect(() => dialog.current?.showModal(), []);
  // Closing the dialog, instead of removing it, returns the focus to the button that opened it.
  const close = () => dialog.current?.close();
  const submit = async (event: Event) => {
    event.preventDefault();
    setState({ busy: true });
    try {
      const parameters = message === "" ? verb.parameters : { stop: { ...verb.parameters?.stop, message } };
      const path = pathTo("actions", run.metadata.namespace ?? "", lookupName(run));
      const done = await ask<{ message?: string }>("POST", path, { action, parameters });
      result.current = done.message ?? `${label} succeeded`;
      close();
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };
  return (
    <dialog ref={dialog} onClose={() => onClose(result.current)} aria-label={`${label} ${subject}`}>
      <form class="fields" onSubmit={submit}>
        <h2>
          {label} <small>{subject}</small>
        </h2>
        <p>{meaning}</p>
        {action === "Stop" && (
          <label>
            Reason (visible to other users)
            <input value={message} maxLength={1024} onInput={({ currentTarget }) => setMessage(currentTarget.value)} />
          </label>
        )}
        {state.error !== undefined && (
          <p class="notice bad" role="alert">
            {state.error}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class={ends ? "primary danger" : "primary"} disabled={state.busy}>
            {state.busy ? "Waiting for the result…" : label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
