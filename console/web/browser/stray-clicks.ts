/** Keeps a control that decides something from taking a click that was meant for another control. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { after } from "./clock.ts";

/** The time that a person needs to notice that the page has changed under the pointer, in milliseconds. */
const reactionMs = 1000;

/** The two taps of a double tap are at most this far apart, in pixels. */
const tapRadius = 16;

/** Every decision is made with a primary button or in a dialog. The other controls only open a dialog. */
const deciding = "button.primary, dialog button, dialog label.check";

let last: { readonly control: Element | null; readonly event: MouseEvent } | undefined;

addEventListener(
  "click",
  (event) => {
    // The keyboard activates the control that has the focus, wherever that control is.
    if (event.detail === 0) return;

    const control = (event.target as Element).closest(deciding);
    const isStray = control !== null && repeatsLastClick(event, control);
    last = { control: isStray ? null : control, event };
    if (!isStray) return;

    event.preventDefault();
    event.stopPropagation();
  },
  { capture: true },
);

function repeatsLastClick({ timeStamp, clientX, clientY, detail }: MouseEvent, control: Element): boolean {
  if (last === undefined) return false;
  // The click on a label is repeated on its checkbox.
  if (control === last.control) return detail > 1 && control.matches("button");

  const { event } = last;
  const distance = Math.hypot(clientX - event.clientX, clientY - event.clientY);
  return timeStamp - event.timeStamp < reactionMs && distance <= tapRadius;
}

// Holding Enter would open a dialog and confirm it.
addEventListener("keydown", (event) => {
  if (event.key === "Enter" && event.repeat && (event.target as Element).closest("dialog")) event.preventDefault();
});

/**
 * Returns false for a moment after each change. Disable the controls that an update from the cluster has moved, because
 * the user can be about to click what was there before.
 */
export function useIsSettled(layout: string): boolean {
  const [, refresh] = useState<object>();
  const settled = useRef<string | undefined>(layout);
  if (settled.current !== layout) settled.current = undefined;

  useLayoutEffect(() => {
    if (settled.current !== undefined) return;

    return after(reactionMs, () => {
      settled.current = layout;
      refresh({});
    });
  }, [layout]);
  return settled.current !== undefined;
}
