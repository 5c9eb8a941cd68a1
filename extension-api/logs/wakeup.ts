/** Lets one waiter sleep until an event occurs. An event between `reset` and `wait` is not missed. */
export class Wakeup {
  #isSignaled = false;
  #resolve: (() => void) | undefined;

  /** Signals an event. */
  readonly wake = (): void => {
    this.#isSignaled = true;
    this.#resolve?.();
    this.#resolve = undefined;
  };

  reset(): void {
    this.#isSignaled = false;
  }

  /** Resolves when something has happened since the last reset. */
  wait(): Promise<void> {
    if (this.#isSignaled) return Promise.resolve();
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }
}
