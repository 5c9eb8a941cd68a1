import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

const steps: Readonly<Record<string, number>> = {
  ArrowDown: 1,
  ArrowRight: 1,
  ArrowUp: -1,
  ArrowLeft: -1,
  Home: Number.NEGATIVE_INFINITY,
  End: Number.POSITIVE_INFINITY,
};

/**
 * Makes the links and buttons in an element one Tab stop. The arrow keys, Home and End move between them.
 *
 * @returns the props for that element
 */
export function useRovingFocus<T extends HTMLElement = HTMLElement>(): {
  readonly ref: RefObject<T | null>;
  readonly onKeyDown: (event: KeyboardEvent) => void;
  readonly onFocusIn: () => void;
} {
  const ref = useRef<T>(null);
  const items = () => [...(ref.current?.querySelectorAll<HTMLElement>("a[href], button") ?? [])];
  const setTabStop = () => {
    const all = items();
    const stop =
      all.find((item) => item === document.activeElement) ??
      all.findLast((item) => item.hasAttribute("aria-current")) ??
      all[0];
    for (const item of all) item.tabIndex = item === stop ? 0 : -1;
  };
  useLayoutEffect(setTabStop);
  const onKeyDown = (event: KeyboardEvent) => {
    const step = steps[event.key];
    if (step === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    const all = items();
    const index = all.indexOf(event.target as HTMLElement);
    all[Math.max(0, Math.min(all.length - 1, index + step))]?.focus();
  };
  return { ref, onKeyDown, onFocusIn: setTabStop };
}
