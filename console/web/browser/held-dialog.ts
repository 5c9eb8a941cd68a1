import { useLayoutEffect } from "preact/hooks";

/**
 * Keeps Escape from closing a dialog while it waits for a result, because closing would look as if nothing had been
 * sent. Browsers do not let a page prevent the dialog's `cancel` event twice.
 */
export function useHeldDialog(isHeld: boolean, onEscape?: () => void): void {
  useLayoutEffect(() => {
    if (!isHeld) return;

    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key !== "Escape") return;

      event.preventDefault();
      onEscape?.();
    };

    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [isHeld]);
}
