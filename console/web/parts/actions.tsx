import { useEffect, useRef, useState } from "preact/hooks";
import { errorMessage } from "#api/error-message.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { ask, pathTo } from "../browser/api.ts";
import { usePermissions } from "../live/rights.ts";
import { type Verb, verbsFor } from "../model/verbs.ts";

/** What can be done with a run, for those who may. */
export function Actions({ run }: { readonly run: WorkflowRun }) {
  const { namespace = "", name } = run.metadata;
  const { act } = usePermissions(namespace);
  const [chosen, setChosen] = useState<Verb>();
  const [notice, setNotice] = useState<string>();
  const verbs = verbsFor(run);
  if (!act) return null;
  return (
    <div class="actions">
      {verbs.map((verb) => (
        <button key={verb.action} type="button" class={verb.ends ? "danger" : ""} onClick={() => setChosen(verb)}>
          {verb.action}
        </button>
      ))}
      <span role="status" class="dim">
        {notice}
      </span>
      {chosen !== undefined && (
        <Confirm
          verb={chosen}
          namespace={namespace}
          name={name}
          onClose={(message) => {
            setChosen(undefined);
            setNotice(message);
          }}
        />
      )}
    </div>
  );
}

interface ConfirmProps {
  readonly verb: Verb;
  readonly namespace: string;
  readonly name: string;
  /** Called with what became of it, when it was asked for. */
  readonly onClose: (message?: string) => void;
}

function Confirm({ verb: { action, meaning, ends }, namespace, name, onClose }: ConfirmProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [message, setMessage] = useState("");
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  useEffect(() => dialog.current?.showModal(), []);
  const submit = async (event: Event) => {
    event.preventDefault();
    setState({ busy: true });
    try {
      const parameters = action === "Stop" && message !== "" ? { stop: { message } } : undefined;
      const done = await ask<{ message?: string }>("POST", pathTo("actions", namespace, name), { action, parameters });
      onClose(done.message ?? `${action} succeeded`);
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };
  return (
    <dialog ref={dialog} onClose={() => onClose()} aria-labelledby="confirm-title">
      <form class="fields" onSubmit={submit}>
        <h2 id="confirm-title">
          {action} {name}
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
          <button type="button" onClick={() => onClose()}>
            Cancel
          </button>
          <button type="submit" class={ends ? "primary danger" : "primary"} disabled={state.busy}>
            {state.busy ? "Waiting for the result…" : action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
