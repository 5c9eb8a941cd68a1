import { type AnyEventObject, assign } from "xstate";

/** The action of a transition: all that it asks of chart and event is what its move asks for. */
type Writes<Status, Event> = (
  args: { readonly context: { status: Status }; readonly event: Event },
  params: undefined,
) => void;

/**
 * The action of a transition that writes something: `move` says what the status is after the event. Charts name their moves, and
 * what a move writes stands beside the chart, as a pure function.
 *
 * @param also members that the event does not have: usually the reason
 */
export function write<Status extends object, Event extends object, const Also extends object = Record<never, never>>(
  move: (status: Status, event: Event) => NoInfer<Status>,
  also?: Also & Partial<NoInfer<Event>>,
): Writes<Status, Omit<Event, keyof Also>> {
  // XState types an action by the chart that it stands in; this one asks for less, and fits into each chart that has it.
  const action: unknown = assign(({ context, event }: { context: { status: Status }; event: AnyEventObject }) => ({
    status: move(context.status, { ...event, ...also } as object as Event),
  }));
  return action as Writes<Status, Omit<Event, keyof Also>>;
}

/** As {@link write}, in a chart that has no stored status: `move` says what changes in its context. */
export function remember<Context extends object, Event extends object>(
  move: (context: Context, event: Event) => Partial<NoInfer<Context>>,
): (args: { readonly context: Context; readonly event: Event }, params: undefined) => void {
  const action: unknown = assign(({ context, event }: { context: Context; event: AnyEventObject }) =>
    move(context, event as object as Event),
  );
  return action as ReturnType<typeof remember<Context, Event>>;
}
