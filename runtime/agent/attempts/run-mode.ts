/**
 * The interface through which tasks, sessions, functions and the chunks of Batches plug into the agent. The attempt
 * runner claims and prepares the Run, calls the mode's `stage`, `start` and `follow` in that order, and then collects
 * and reports the result. To add a mode, implement `RunMode` and return it from an add-on (`../add-on.ts`).
 */
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import type { MoveRequest, Service } from "../services/service.ts";
import type { Attempt, AttemptEffectDeps } from "./attempt.ts";
import type { PreparedAttempt } from "./prepare.ts";

/** The part of an attempt that depends on what the Run is for. The runner does everything before and after it. */
export interface RunMode {
  /** Whether the work can continue after the agent has restarted. */
  readonly isResumable: boolean;
  /** Whether the Run serves requests until it is drained, instead of running to its end. */
  readonly isService: boolean;
  /** Set while the Run serves requests. */
  readonly host?: ServiceControl | undefined;
  /** Adds files before the input artifacts are staged. If it returns an event, they are not staged. */
  stage?(signal: AbortSignal): Promise<AttemptEvent | undefined>;
  start(prepared: Omit<PreparedAttempt, "event">, signal: AbortSignal): Promise<AttemptEvent>;
  /** Follows the work and reports its end. After an agent restart, it is called without `start`. */
  follow(control: AttemptControl): void;
}

export type CreateRunMode = (context: AttemptEffectDeps, attempt: Attempt) => RunMode;

export interface ServiceControl {
  readonly service: Service | undefined;
  /** The Run has changed. */
  noteChange(): void;
  drain(message: string): void;
  move(request: MoveRequest): void;
  close(reason: string): void;
}

/** How a mode reports to its runner. */
export interface AttemptControl {
  send(event: AttemptEvent): void;
  /** Runs work that a kill aborts, and sends its result. */
  runEffect(effect: (signal: AbortSignal) => Promise<AttemptEvent>): void;
  /** Runs work that a kill waits for. */
  track(work: () => Promise<void>): void;
  /** Call this before you send the exit. After an agent restart, only the executor knows that the program timed out. */
  onTimedOut(): void;
  /** The program ended with its Pod, so the agent must not report a result. */
  onAbandoned(): void;
  /** The service was opened again after an agent restart. */
  onReopened(): void;
  onProcessesExited(): void;
}
