/** Whether one of the given operating system signals caused the interrupt. */
export const wasAbortedBy = ({ reason }: AbortSignal, ...names: readonly NodeJS.Signals[]): boolean =>
  reason instanceof Error && names.some((name) => name === reason.message);

/** Resolves when the signal is aborted. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
