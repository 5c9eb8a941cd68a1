/** An interruptible computation. It yields wherever it can be interrupted. */
export type Work<T> = Generator<void, T>;

/** Runs the computation to completion without interruption. */
export function finish<T>(work: Work<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done) return step.value;
  }
}
