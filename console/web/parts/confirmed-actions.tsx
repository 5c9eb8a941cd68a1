import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { planChangedReason } from "#console/confirmed-plan.ts";
import { errorMessage } from "#util/error-message.ts";
import { ApiError, inputErrors } from "../browser/api.ts";
import { after } from "../browser/clock.ts";
import { useHeldDialog } from "../browser/held-dialog.ts";
import { type Choice, SplitButton } from "./split-button.tsx";

/** The predicted effect of an action. */
export interface Plan {
  readonly view: ComponentChildren;
  /** Sent with the action, so that the server rejects the action if its effect would be different. */
  readonly id: string;
}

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
  /** Further fields of the dialog's form. They show the errors of inputs, which are given by name. */
  readonly fields?: (errors: ReadonlyMap<string, string>) => ComponentChildren;
  /** Predicts the effect for the form's values. The user cannot confirm while it is loading. */
  readonly preview?: (form: FormData) => Promise<Plan>;
  /** Checkboxes that appear once the preview has failed with one of their reasons. */
  readonly overrides?: readonly {
    readonly name: string;
    readonly label: string;
    readonly reasons: readonly string[];
  }[];
  /** Sends the request. It may return a message about the result. */
  readonly perform: (reason: string, form: FormData, plan: string | undefined) => Promise<unknown>;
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
  const [request, setRequest] = useState<PreviewRequest>(() => ({ form: new FormData(), delayMs: 0 }));
  const { effect, rejections } = usePreview(preview, request);
  const offered = overrides.filter(({ reasons }) => reasons.some((reason) => rejections.includes(reason)));
  const fieldErrors = inputErrors(effect?.error);
  const previewError = effect?.error === undefined || fieldErrors.size > 0 ? undefined : errorMessage(effect.error);
  const change = ({ target, currentTarget }: Event) => {
    const { name, type } = target as HTMLInputElement;
    // The reason has no name, and no influence on the plan.
    if (name === "") return;

    setRequest({ form: new FormData(currentTarget as HTMLFormElement), delayMs: type === "text" ? typingPauseMs : 0 });
    setState(({ busy }) => ({ busy }));
  };

  useHeldDialog(state.busy);
  useEffect(() => dialog.current?.showModal(), []);
  // Closing the dialog, instead of removing it, returns the focus to the button that opened it.
  const close = () => dialog.current?.close();
  const submit = async (event: Event) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    setState({ busy: true });
    try {
      const outcome = await perform(message, form, effect?.plan?.id);
      result.current = (typeof outcome === "string" && outcome) || `${label} succeeded`;
      close();
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
      if (reasonOf(error) === planChangedReason) setRequest({ form, delayMs: 0 });
    }
  };

  return (
    <dialog ref={dialog} onClose={() => onClose(result.current)} aria-label={`${label} ${subject}`}>
      <form class="fields" onSubmit={submit} onInput={change}>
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
        {fields?.(fieldErrors)}
        {offered.map(({ name, label }) => (
          <label key={name} class="check">
            <input type="checkbox" name={name} /> {label}
          </label>
        ))}
        {preview !== undefined && effect?.error === undefined && (
          <div class="notice" aria-live="polite">
            {effect?.plan?.view ?? "Checking what will run…"}
          </div>
        )}
        {(previewError ?? state.error) !== undefined && (
          <p class="notice bad" role="alert">
            {state.error ?? previewError}
          </p>
        )}
        <div class="buttons">
          {/* A request that has been sent cannot be taken back. */}
          <button type="button" onClick={close} disabled={state.busy}>
            {label.startsWith("Cancel") ? "Keep running" : "Cancel"}
          </button>
          <button
            type="submit"
            class={isDestructive ? "primary danger" : "primary"}
            disabled={state.busy || effect === undefined || isRejection(effect.error)}
          >
            {state.busy ? "Waiting for the result…" : label}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** The pause in typing after which the plan is requested again, in milliseconds. */
const typingPauseMs = 300;

const reasonOf = (error: unknown) => (error instanceof ApiError ? error.response.reason : undefined);

/** After other errors, such as a missing permission to read, the user can still act without a plan. */
const isRejection = (error: unknown) => error instanceof ApiError && [409, 422].includes(error.response.code);

interface PreviewRequest {
  readonly form: FormData;
  readonly delayMs: number;
}

interface Effect {
  readonly plan?: Plan;
  readonly error?: unknown;
}

interface Preview {
  /** Undefined until the response to exactly this request has arrived. */
  readonly effect: Effect | undefined;
  /** The reasons with which any preview has failed. */
  readonly rejections: readonly unknown[];
}

function usePreview(preview: ConfirmedAction["preview"], request: PreviewRequest): Preview {
  const [effects, setEffects] = useState<ReadonlyMap<PreviewRequest, Effect>>(new Map());
  useEffect(() => {
    const done = (effect: Effect) => setEffects((before) => new Map(before).set(request, effect));
    return after(request.delayMs, () =>
      preview?.(request.form).then(
        (plan) => done({ plan }),
        (error: unknown) => done({ error }),
      ),
    );
  }, [request]);
  const rejections = [...effects.values()].map(({ error }) => reasonOf(error));
  return { effect: preview === undefined ? {} : effects.get(request), rejections };
}
