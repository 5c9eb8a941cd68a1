import type { Environment } from "../environment.ts";
import { exitCodes } from "../exit-codes.ts";
import { defaultGracePeriodMs } from "../grace-periods.ts";
import { exitAfterInterrupt } from "./exit.ts";
import { canAsk } from "./prompt.ts";

/**
 * One key press can arrive twice: from the terminal, and from a parent that forwards it, as npm does. The same signal
 * within this time counts once.
 */
export const duplicateSignalMs = 300;

/** The errors of a stream that has lost its reader: a closed pipe, a closed terminal, and a closed pipe on Windows. */
const closedPipeCodes: ReadonlySet<string | undefined> = new Set(["EPIPE", "EIO", "EOF"]);

export interface Interrupts {
  /**
   * Aborted by the first signal, or when the output has lost its reader. The message of the reason is the name of the
   * signal.
   */
  readonly signal: AbortSignal;
  /**
   * Calls the listener at the second signal, which otherwise ends the process at once. The third signal always does.
   */
  onSecond: Environment["onSecondInterrupt"];
  /** Sets how long the command may continue after a signal. */
  setGracePeriod(ms: number): void;
  /**
   * Marks the reading of input. A command has nothing to clean up at that point, so a signal ends the process at once.
   */
  whileReading<T>(reading: Promise<T>): Promise<T>;
}

/**
 * Takes over the signals of this process, and guarantees that the process ends after one, whatever the command is
 * waiting for.
 */
export function watchInterrupts(): Interrupts {
  const interrupted = new AbortController();
  let onSecond: (() => void) | undefined;
  let gracePeriodMs = defaultGracePeriodMs;
  let isGracePeriodSuspended = false;
  let reads = 0;
  let count = 0;
  /** The signals that can still have an echo. */
  const recent = new Set<string>();
  const exit = () => void exitAfterInterrupt(exitCodes.interrupted);

  /** @returns false if the signal is a duplicate */
  const interrupt = (reason: string): boolean => {
    if (recent.has(reason)) return false;

    recent.add(reason);
    // A process that was busy runs its timers before it reads the signals that arrived in the meantime.
    setTimeout(() => setImmediate(() => recent.delete(reason)), duplicateSignalMs).unref();
    count += 1;
    if (reads > 0 || count > 2 || (count === 2 && onSecond === undefined)) exit();
    else if (count === 2) onSecond?.();

    interrupted.abort(new Error(reason));
    return true;
  };

  const startGracePeriod = (reason: string) =>
    setTimeout(() => {
      if (gracePeriodMs > defaultGracePeriodMs) {
        process.stderr.write(
          `krt: stopped waiting ${gracePeriodMs / 1000}s after ${reason}; the cleanup may be incomplete\n`,
        );
      }

      exit();
    }, gracePeriodMs);

  const onSignal = (name: NodeJS.Signals) => {
    // The command asks what to do, and the user then decides how long to wait.
    const isDialog = name === "SIGINT" && onSecond !== undefined && canAsk();
    if (interrupt(name) && !isDialog && !isGracePeriodSuspended) startGracePeriod(name);
  };

  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(name, onSignal);
  // See handOver in bin/launch.mjs.
  process.on("SIGALRM", () => count === 0 && onSignal("SIGINT"));
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (!closedPipeCodes.has(error.code)) throw error;
      // Every further write fails too.
      if (count === 0) interrupt("the output stream was closed");
    });
  }

  return {
    signal: interrupted.signal,
    onSecond(listener, { suspendsGracePeriod = false } = {}) {
      onSecond = listener;
      isGracePeriodSuspended = suspendsGracePeriod;
      return () => {
        if (onSecond !== listener) return;
        if (suspendsGracePeriod && count > 0) startGracePeriod(interrupted.signal.reason.message);

        onSecond = undefined;
        isGracePeriodSuspended = false;
      };
    },
    setGracePeriod(ms) {
      gracePeriodMs = ms;
    },
    whileReading(reading) {
      if (count > 0) exit();

      reads += 1;
      return reading.finally(() => {
        reads -= 1;
      });
    },
  };
}
