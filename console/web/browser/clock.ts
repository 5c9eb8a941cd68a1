/** The browser's clock and timers. The rest of the page uses them only through this module. */
import { signal } from "@preact/signals";

export const now = (): number => Date.now();

/** Calls `fn` once after `ms` milliseconds. @returns a function that cancels the timer */
export function after(ms: number, fn: () => void): () => void {
  const timer = setTimeout(fn, ms);
  return () => clearTimeout(timer);
}

/** The current time, updated every second while the page is visible. Used for the durations of running work. */
export const ticking = signal(now());

setInterval(() => {
  if (!document.hidden) ticking.value = now();
}, 1000);
document.addEventListener("visibilitychange", () => {
  ticking.value = now();
});
