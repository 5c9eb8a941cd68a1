/** Decides which operation of a session is killed for exceeding a limit. The session and its other operations continue. */
import type { Breach } from "#runtime/executor-client.ts";
import type { ProcessSample } from "./sampler.ts";

/** What an operation has written counts as recent for between one and two of these periods. */
const periodMs = 3000;
/** A server that only logs its requests writes less than this. */
const minWrittenBytes = 64 * 1024;

/** Amounts by the name of the operation. */
type Amounts = Map<string, number>;

/** An operation whose main process has just exited. */
export interface ExitedOperation {
  readonly operation: string;
  readonly writtenBytes: number;
}

function amountsOf(processes: readonly ProcessSample[], field: "memoryBytes" | "threads" | "writtenBytes"): Amounts {
  const amounts: Amounts = new Map();
  for (const { owner, [field]: amount } of processes) {
    const { operation = "" } = owner;
    amounts.set(operation, (amounts.get(operation) ?? 0) + amount);
  }
  return amounts;
}

/** Returns a list with the operation that has the largest amount, if that is at least `minimum`. */
function largest(amounts: Amounts, minimum = 0): string[] {
  const [top] = [...amounts].sort(([, a], [, b]) => b - a);
  return top !== undefined && top[1] >= minimum ? [top[0]] : [];
}

export class OperationLimits {
  /** The latest limit that the kernel has enforced. The kernel does not report for which operation. */
  kernelBreach: Breach | undefined;
  /** The operations whose result is not decided yet, each with the breach for which it was killed. */
  readonly #running = new Map<string, Breach | undefined>();
  /** A breach that killed the processes which a finished operation had left behind. */
  #unreported: Breach | undefined;
  #written: { readonly older: Amounts; readonly newer: Amounts; readonly at: number } | undefined;
  /** The operations that were running when the files last exceeded the limit without a known writer. */
  #suspects: readonly string[] = [];

  start(operation: string): void {
    this.#running.set(operation, undefined);
  }

  /** Returns the breach for which the operation was killed, if any. */
  finish(operation: string): Breach | undefined {
    const breach = this.#running.get(operation);
    this.#running.delete(operation);
    return breach;
  }

  /** Returns a breach that no operation has reported. Each one is returned once. */
  takeUnreported(): Breach | undefined {
    const breach = this.#unreported;
    this.#unreported = undefined;
    return breach;
  }

  noteSample(processes: readonly ProcessSample[], now: number): void {
    if (this.#written !== undefined && now - this.#written.at < periodMs) return;
    const older = this.#written?.newer ?? new Map();
    this.#written = { older, newer: amountsOf(processes, "writtenBytes"), at: now };
  }

  /** Returns the operations to kill, and records the breach for their results. */
  blame(breach: Breach, processes: readonly ProcessSample[], exited?: ExitedOperation): string[] {
    const offenders =
      breach.reason === "DiskLimitExceeded"
        ? this.#writers(processes, exited)
        : largest(amountsOf(processes, breach.reason === "MemoryLimitExceeded" ? "memoryBytes" : "threads"));
    for (const operation of offenders) {
      if (this.#running.has(operation)) this.#running.set(operation, breach);
      else this.#unreported = breach;
    }
    return offenders;
  }

  /** Records that the kernel has enforced a limit. It may have killed processes that no running operation owns. */
  noteKernelBreach(breach: Breach): void {
    this.kernelBreach = breach;
    if (this.#running.size === 0 && breach.reason === "MemoryLimitExceeded") this.#unreported = breach;
  }

  #writers(processes: readonly ProcessSample[], exited: ExitedOperation | undefined): string[] {
    const recent = amountsOf(processes, "writtenBytes");
    if (exited) recent.set(exited.operation, (recent.get(exited.operation) ?? 0) + exited.writtenBytes);
    for (const [operation, bytes] of recent) recent.set(operation, bytes - (this.#written?.older.get(operation) ?? 0));
    const known = largest(recent, minWrittenBytes);
    const earlierSuspects = this.#suspects;
    this.#suspects = [];
    if (known.length > 0) return known;
    if (exited) return [exited.operation];
    // The kernel counts no writes to a volume in memory, or under gVisor. If the files keep growing, all operations that
    // were running both times are killed.
    this.#suspects = [...recent.keys()];
    return this.#suspects.filter((operation) => earlierSuspects.includes(operation));
  }
}
