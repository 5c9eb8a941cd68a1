import { useRef, useState } from "preact/hooks";
import type { FunctionResource, FunctionRevision } from "#api/kinds/function.ts";
import { revisionState } from "#sdk/functions/summary.ts";
import { errorMessage } from "#util/error-message.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { useHeldDialog } from "../browser/held-dialog.ts";
import { Phase } from "./phase.tsx";
import { type Column, Rows } from "./table.tsx";
import { Ago } from "./time.tsx";

const commitColumn: Column<FunctionRevision> = { title: "Commit", cell: ({ commit }) => commit?.slice(0, 12) };

/** A rollback gives an earlier revision a new number. */
export const describeRevision = ({ number, previousNumber }: FunctionRevision): string =>
  previousNumber === undefined ? `${number}` : `${number} (restores revision ${previousNumber})`;

/** The revision history of a Function, with buttons that roll back after a confirmation. */
export function Revisions({ of, mayRollBack }: { readonly of: FunctionResource; readonly mayRollBack: boolean }) {
  const { namespace = "", name } = of.metadata;
  const section = useRef<HTMLElement>(null);
  const dialog = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ readonly revision?: number; readonly busy?: boolean; readonly error?: string }>(
    {},
  );
  useHeldDialog(state.busy === true);
  const confirm = (revision: number) => {
    setState({ revision });
    dialog.current?.showModal();
  };

  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    setState({ ...state, busy: true });
    try {
      await apiRequest("POST", pathTo("rollback", namespace, name), { revision: state.revision });
      setState(state);
      dialog.current?.close();
      // The button that opened the dialog is about to disappear.
      section.current?.focus();
    } catch (error) {
      setState({ ...state, error: errorMessage(error) });
    }
  };

  const rollback: Column<FunctionRevision> = {
    title: "Action",
    cell: ({ number, deployed }) =>
      deployed &&
      number !== of.status?.revision && (
        <button type="button" aria-label={`Roll back to revision ${number}`} onClick={() => confirm(number)}>
          Roll back
        </button>
      ),
  };
  const columns: readonly Column<FunctionRevision>[] = [
    { title: "Revision", main: true, cell: describeRevision },
    { title: "State", cell: (revision) => <Phase phase={revisionState(of, revision)} /> },
    ...(of.status?.revisions?.some(({ commit }) => commit !== undefined) ? [commitColumn] : []),
    { title: "Last failure", wide: true, cell: ({ failure }) => failure?.message.split("\n")[0] },
    { title: "Created", wide: true, cell: ({ creationTime }) => <Ago time={creationTime} /> },
    ...(mayRollBack ? [rollback] : []),
  ];
  return (
    <section class="tool" aria-label="Revisions" ref={section} tabIndex={-1}>
      <h2>Revisions</h2>
      <Rows
        columns={columns}
        rows={of.status?.revisions?.toReversed() ?? []}
        keyOf={({ hash }) => hash}
        wraps
        empty="This Function has no revisions yet."
      />
      <dialog ref={dialog} aria-label={`Roll back ${name}`}>
        <form class="fields" onSubmit={submit}>
          <h2>
            Roll back <small>{name}</small>
          </h2>
          <p>
            The code and the settings of revision {state.revision} are deployed again under a new number. The current
            replicas serve calls until the new replicas are ready.
          </p>
          {state.error !== undefined && (
            <p class="notice bad" role="alert">
              {state.error}
            </p>
          )}
          <div class="buttons">
            <button type="button" disabled={state.busy} onClick={() => dialog.current?.close()}>
              Cancel
            </button>
            <button type="submit" class="primary" disabled={state.busy}>
              Roll back
            </button>
          </div>
        </form>
      </dialog>
    </section>
  );
}
