import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { errorMessage } from "#util/error-message.ts";
import { ApiError } from "../browser/api.ts";
import type { Fetched } from "../live/fetched.ts";
import { type Choice, SplitButton } from "./split-button.tsx";

/** Something that the user can do after a confirmation. */
export interface ConfirmedAction {
  /** The text of the button. */
  readonly label: string;
  /** A few words that distinguish the action in a menu. */
  readonly hint?: string;
  /** A description of the action's effect. */
  readonly description: string;
  /** Whether the action stops running work. */
  readonly isDestructive?: true;
  readonly asksForReason?: boolean;
  /** The reason that the dialog starts with. */
  readonly reason?: string | undefined;
  /** Further fields of the dialog's form. */
  readonly fields?: ComponentChildren;
  /** Predicts the effect for the form's checkboxes. The user cannot confirm while it is loading. */
  readonly preview?: (form: FormData) => Promise<ComponentChildren>;
  /** Checkboxes that appear once the preview has failed with one of their reasons. */
  readonly overrides?: readonly {
    readonly name: string;
    readonly label: string;
    readonly reasons: readonly string[];
  }[];
  /** Sends the request. It may return a message about the result. */
  readonly perform: (reason: string, form: FormData) => Promise<unknown>;
}

interface Props {
  readonly actions: readonly ConfirmedAction[];
  /** What the dialog names as the object of the action. */
  readonly subject: string;
  /** Shows only the first action as a button, and all actions in a menu. */
  readonly menu?: { readonly label: string; readonly otherChoices: readonly Choice[] };
  readonly onDone?: (() => void) | undefined;
  readonly children?: ComponentChildren;
}

/** Buttons that describe their effect in a dialog before they act. */
export function ConfirmedActions({ actions, subject, menu, onDone, children }: Props) {
  const [chosen, setChosen] = useState<ConfirmedAction>();
  const [result, setResult] = useState<string>();
  const box = useRef<HTMLDivElement>(null);
  const close = (message?: string) => {
    // The browser reports the end of a dialog late, so the user may already have opened the next one.
    setChosen((current) => (current === chosen ? undefined : current));
    setResult(message);
    if (message === undefined) return;

    // The action replaces the button that had the focus.
    box.current?.focus();
    onDone?.();
  };

  const choices = actions.map((action) => ({ ...action, onChoose: () => setChosen({ ...action }) }));
  return (
    <div class="actions" ref={box} tabIndex={-1}>
      {/* The page shows the new state, so only screen readers need the message. */}
      <span role="status" class="unseen">
        {result}
      </span>
      {children}
      {menu !== undefined ? (
        <SplitButton choices={[...choices, ...menu.otherChoices]} menuLabel={menu.label} />
      ) : (
        choices.map(({ label, isDestructive, onChoose }) => (
          <button key={label} type="button" class={isDestructive ? "danger" : ""} onClick={onChoose}>
            {label}
          </button>
        ))
      )}
      {chosen !== undefined && <Confirm key={chosen} action={chosen} subject={subject} onClose={close} />}
    </div>
  );
}

interface ConfirmProps {
  readonly action: ConfirmedAction;
  readonly subject: string;
  /** Called with the result, or with nothing if the user cancelled. */
  readonly onClose: (message?: string) => void;
}

function Confirm({ action, subject, onClose }: ConfirmProps) {
  const { label, description, isDestructive, asksForReason, fields, preview, overrides = [], perform } = action;
  const dialog = useRef<HTMLDialogElement>(null);
  const result = useRef<string>(undefined);
  const [message, setMessage] = useState(action.reason ?? "");
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  const [values, setValues] = useState(() => new FormData());
  const { effect, rejections } = usePreview(preview, values);
  const offered = overrides.filter(({ reasons }) => reasons.some((reason) => rejections.includes(reason)));
  const error = state.error ?? effect?.error;
  const change = ({ target, currentTarget }: Event) => {
    // A text field changes when the user clicks the submit button, which another preview would disable.
    if ((target as HTMLInputElement).type !== "checkbox") return;

    setValues(new FormData(currentTarget as HTMLFormElement));
    setState(({ busy }) => ({ busy }));
  };

  useEffect(() => dialog.current?.showModal(), []);
  // Closing the dialog, instead of removing it, returns the focus to the button that opened it.
  const close = () => dialog.current?.close();
  const submit = async (event: Event) => {
    event.preventDefault();
    setState({ busy: true });
    try {
      const outcome = await perform(message, new FormData(event.currentTarget as HTMLFormElement));
      result.current = (typeof outcome === "string" && outcome) || `${label} succeeded`;
      close();
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };

  return (
    <dialog ref={dialog} onClose={() => onClose(result.current)} aria-label={`${label} ${subject}`}>
      <form class="fields" onSubmit={submit} onChange={change}>
        <h2>
          {label} <small>{subject}</small>
        </h2>
        <p>{description}</p>
        {asksForReason && (
          <label>
            Reason (visible to other users)
            <input value={message} maxLength={1024} onInput={({ currentTarget }) => setMessage(currentTarget.value)} />
          </label>
        )}
        {fields}
        {offered.map(({ name, label }) => (
          <label key={name} class="check">
            <input type="checkbox" name={name} /> {label}
          </label>
        ))}
        {preview !== undefined && error === undefined && (
          <div class="notice" aria-live="polite">
            {effect?.value ?? "Checking what will run…"}
          </div>
        )}
        {error !== undefined && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={close}>
            {label.startsWith("Cancel") ? "Keep running" : "Cancel"}
          </button>
          <button
            type="submit"
            class={isDestructive ? "primary danger" : "primary"}
            disabled={state.busy || effect === undefined}
          >
            {state.busy ? "Waiting for the result…" : label}
          </button>
        </div>
      </form>
    </dialog>
  );
}

interface Preview {
  /** Undefined until the preview for exactly these values has arrived. */
  readonly effect: Fetched<ComponentChildren> | undefined;
  /** The reasons with which any preview has failed. */
  readonly rejections: readonly unknown[];
}

function usePreview(preview: ConfirmedAction["preview"], values: FormData): Preview {
  const [results, setResults] = useState<ReadonlyMap<FormData, Fetched<ComponentChildren>>>(new Map());
  const [rejections, setRejections] = useState<readonly unknown[]>([]);
  useEffect(() => {
    const done = (result: Fetched<ComponentChildren>) => setResults((before) => new Map(before).set(values, result));
    preview?.(values).then(
      (value) => done({ value }),
      (error: unknown) => {
        setRejections((before) => [...before, error instanceof ApiError && error.response.reason]);
        done({ error: errorMessage(error) });
      },
    );
  }, [values]);
  return { effect: preview === undefined ? {} : results.get(values), rejections };
}
