import { type AnyEventObject, assign } from "xstate";

/** The action of a transition. It requires only the parts of the context and event that its `update` function uses. */
type Writes<Status, Event> = (
  args: { readonly context: { status: Status }; readonly event: Event },
  params: undefined,
) => void;

/**
 * Creates the action of a transition that updates the status. `update` is a pure function, defined next to the
 * statechart, that returns the status after the event.
 * @param extra fields to add to the event, usually the reason
 */
export function write<Status extends object, Event extends object, const Extra extends object = Record<never, never>>(
  update: (status: Status, event: Event) => NoInfer<Status>,
  extra?: Extra & Partial<NoInfer<Event>>,
): Writes<Status, Omit<Event, keyof Extra>> {
  // XState types an action by its statechart. This action requires less, so it fits any statechart that has these
  // fields.
  const action: unknown = assign(({ context, event }: { context: { status: Status }; event: AnyEventObject }) => ({
    status: update(context.status, { ...event, ...extra } as object as Event),
  }));
  return action as Writes<Status, Omit<Event, keyof Extra>>;
}

/** Like {@link write}, for a statechart without a stored status. `update` returns the changes to the context. */
export function remember<Context extends object, Event extends object>(
  update: (context: Context, event: Event) => Partial<NoInfer<Context>>,
): (args: { readonly context: Context; readonly event: Event }, params: undefined) => void {
  const action: unknown = assign(({ context, event }: { context: Context; event: AnyEventObject }) =>
    update(context, event as object as Event),
  );
  return action as ReturnType<typeof remember<Context, Event>>;
}
