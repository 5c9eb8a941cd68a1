import { useRef, useState } from "preact/hooks";
import { errorMessage } from "#api/error-message.ts";
import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { isTerminal } from "#api/runs.ts";
import { ask, pathTo } from "../browser/api.ts";

/** A button that cancels a Run after a confirmation. */
export function CancelRun({ run: { metadata, spec, status } }: { readonly run: Run }) {
  const { namespace = "", name } = metadata;
  const box = useRef<HTMLDivElement>(null);
  const dialog = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const message = new FormData(event.currentTarget as HTMLFormElement).get("message");
    setState({ busy: true });
    try {
      await ask("POST", pathTo("cancel", namespace, name), { message });
      setState({ busy: false });
      dialog.current?.close();
      // The button that opened the dialog is about to disappear.
      box.current?.focus();
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };
  const owner = metadata.labels?.[labels.workflowRun];
  const isActive = !isTerminal(status?.phase);
  const isCancelling = spec.termination?.mode === "Immediate";
  return (
    <div class="actions" ref={box} tabIndex={-1}>
      {isActive && isCancelling && <span class="dim">Cancelling…</span>}
      {isActive && !isCancelling && (
        <button type="button" class="danger" onClick={() => dialog.current?.showModal()}>
          Cancel Run
        </button>
      )}
      <dialog ref={dialog} aria-label={`Cancel ${name}`}>
        <form class="fields" onSubmit={submit}>
          <h2>
            Cancel <small>{name}</small>
          </h2>
          <p>
            The Run's programs are stopped, and the Run is not retried.
            {owner !== undefined && ` This Run is a step of ${owner}, so that step does not succeed.`}
          </p>
          <label>
            Reason (visible to other users)
            <input name="message" maxLength={1024} />
          </label>
          {state.error !== undefined && (
            <p class="notice bad" role="alert">
              {state.error}
            </p>
          )}
          <div class="buttons">
            <button type="button" onClick={() => dialog.current?.close()}>
              Keep running
            </button>
            <button type="submit" class="primary danger" disabled={state.busy}>
              Cancel Run
            </button>
          </div>
        </form>
      </dialog>
    </div>
  );
}
