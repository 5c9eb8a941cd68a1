import { hash } from "node:crypto";
import type { SessionFailure, SessionOperation, SessionResult } from "#api/sessions/api.ts";
import type { SessionOperationEffect } from "#machines/session-operation/machine.ts";
import { maxCommandIds } from "#runtime/snapshots/command-ids.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import type { Cancel } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { checkOperation } from "./check-message.ts";
import { dequeuedEvent } from "./command-result.ts";
import { type CommandDeps, Commands } from "./commands.ts";
import { DiskQuota } from "./disk-quota.ts";
import { FileOperations, type FileOperationsDeps } from "./file-operations.ts";
import { Interpreters, isCodeOperation } from "./interpreters/interpreters.ts";
import { Operation, type OperationIdentity } from "./operation.ts";
import { isProcessRequest, performProcessRequest } from "./processes.ts";

export interface OperationsDeps extends CommandDeps, SnapshotDeps, Pick<FileOperationsDeps, "files" | "home"> {
  readonly parallelism: number;
  readonly queueSize: number;
  /** The default timeout of a command, in milliseconds. */
  readonly timeoutMs: number;
  /** The default timeout of a terminal, if it has one. */
  readonly terminalTimeoutMs: number | undefined;
  /** Set if the session may have run on another Pod. Returns the IDs of the commands that were unacknowledged there. */
  readonly previousCommands?: (() => Promise<readonly string[]>) | undefined;
  /** Called whenever the session's `busy` or `connected` count changes. */
  readonly changed: () => void;
}

export interface Rejection {
  readonly reason: SessionFailure;
  readonly message: string;
}

/** Finished operations whose result no client has acknowledged. Beyond this number, the oldest is discarded. */
const maxUnacknowledged = 64;
/** Unfinished operations of all kinds. Each takes memory of the agent, which other Runs need as well. */
const maxUnfinished = 256;
/**
 * Suffixes of a command's name at the executor. After a restart, the name is all that the agent knows about a command.
 */
const terminalSuffix = "+tty";
const backgroundSuffix = "+bg";

/** The text of any operation other than a command is the name of its kind. */
const runsProgram = ({ isCommand, text }: Operation): boolean => isCommand || text === "runCode";

/** The operations of one session. This class admits them, and performs the effects of their statecharts. */
export class Operations {
  readonly commands: Commands;
  readonly files: FileOperations;
  readonly interpreters: Interpreters;
  readonly #deps: OperationsDeps;
  readonly #closed: AbortSignal;
  /** In the order of arrival, which is also the order of the queue. */
  readonly #byId = new Map<string, Operation>();
  readonly #timers = new Map<Operation, Cancel>();
  /** The commands that an earlier Pod has accepted, and whose results no client has acknowledged. */
  #previousIds: ReadonlySet<string> = new Set();
  /** The operations whose results were discarded before a client acknowledged them, from oldest to newest. */
  #discardedIds: readonly string[] = [];
  #isDraining = false;

  /** @param closed aborted when the session closes */
  constructor(deps: OperationsDeps, closed: AbortSignal) {
    this.#deps = deps;
    this.#closed = closed;
    this.files = new FileOperations({ ...deps, files: new DiskQuota(deps).limit(deps.files) }, closed);
    this.commands = new Commands(deps, this.files.paths, closed);
    this.interpreters = new Interpreters(deps, this.files.paths, closed);
    closed.addEventListener("abort", () => {
      for (const cancel of this.#timers.values()) cancel();
    });
  }

  get(id: string): Operation | undefined {
    return this.#byId.get(id);
  }

  get all(): Operation[] {
    return [...this.#byId.values()];
  }

  get unfinished(): Operation[] {
    return this.all.filter(({ state }) => state !== "Done");
  }

  /** The IDs of the commands and code whose results may not have reached a client, from oldest to newest. */
  get unacknowledgedIds(): string[] {
    return [...this.#previousIds, ...this.#discardedIds, ...this.all.filter(runsProgram).map(({ id }) => id)];
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Rejects new operations from now on. */
  drain(): void {
    this.#isDraining = true;
  }

  async loadPreviousCommands(): Promise<void> {
    this.#previousIds = new Set(await this.#deps.previousCommands?.());
  }

  /** Resumes the commands that the executor still has from before a restart of the agent. */
  async resume(): Promise<void> {
    await this.interpreters.discardExisting();
    for (const { id, digest, text } of await this.commands.findExisting()) {
      const kind = { terminal: digest.endsWith(terminalSuffix), background: digest.includes(backgroundSuffix) };
      this.#add({ id, digest, text, isCommand: true, ...kind }, {}).send({ type: "RESUME" });
    }
  }

  /**
   * Returns the operation with this ID, and begins it if it is new.
   * @param after the last event that the client has received
   */
  begin(id: string, request: SessionOperation, after = 0): Operation | Rejection {
    const { command } = request;
    const terminal = command?.terminal !== undefined;
    const background = command?.background === true || request.watch !== undefined;
    const suffix = (background ? backgroundSuffix : "") + (terminal ? terminalSuffix : "");
    const digest = hash("sha256", JSON.stringify(request), "base64url").slice(0, 12) + suffix;
    const known = this.#byId.get(id);
    if (known?.digest === digest) return known;
    if (known !== undefined) {
      const message = `the ID ${id} was already used for a different operation; use a new ID for each operation`;
      return { reason: "Conflict", message };
    }

    if (request.runCode !== undefined && after > 0) {
      const message = "the outcome of the code is unknown, because the Pod's agent restarted or the result has expired";
      return { reason: "Lost", message };
    }

    const hasStartedElsewhere = this.#deps.previousCommands !== undefined && command !== undefined && after > 0;
    if (hasStartedElsewhere || this.#previousIds.has(id)) {
      const message =
        "the outcome of the command is unknown, because the session has left the Pod that accepted it; check its effects, and use a new ID to run it again";
      return { reason: "Lost", message };
    }

    const rejection = this.#rejectionOf(request, command !== undefined && !terminal && !background);
    if (rejection !== undefined) return rejection;

    const text = (command?.shell ?? command?.argv?.join(" ") ?? Object.keys(request)[0] ?? "").slice(0, 200);
    const operation = this.#add({ id, digest, text, terminal, background, isCommand: command !== undefined }, request);
    // An explicit timeout includes the time in the queue. A default timeout starts when the command does.
    this.#stopAfter(operation, command?.timeoutMs);
    if (command === undefined) operation.send({ type: "TRANSFER" });
    else operation.send({ type: operation.needsSlot ? "QUEUE" : "START" });

    this.#fillSlots();
    this.#deps.changed();
    return operation;
  }

  #rejectionOf(request: SessionOperation, needsSlot: boolean): Rejection | undefined {
    const problem = checkOperation(request);
    if (problem !== undefined) return { reason: "Invalid", message: problem };
    if (this.#isDraining) {
      return { reason: "Finalizing", message: "the session is closing and is not accepting new operations" };
    }

    const { unfinished } = this;
    if (unfinished.length >= maxUnfinished) {
      const message = `the session already has ${maxUnfinished} unfinished operations; try again when one has finished`;
      return { reason: "QueueFull", message };
    }

    const { parallelism, queueSize } = this.#deps;
    if (needsSlot && unfinished.filter((each) => each.needsSlot).length >= parallelism + queueSize) {
      return {
        reason: "QueueFull",
        message: `${queueSize} commands are already queued; try again when one has finished`,
      };
    }

    return undefined;
  }

  #add(identity: OperationIdentity, request: SessionOperation): Operation {
    const transfer = new AbortController();
    const operation: Operation = new Operation(identity, {
      perform: (effect) => this.#perform(effect, operation, request, transfer),
      onAcknowledged: () => this.commands.acknowledge(operation),
    });
    this.#byId.set(identity.id, operation);
    const finished = this.all.filter(({ state }) => state === "Done");
    const oldest = finished.length > maxUnacknowledged ? finished[0] : undefined;
    if (oldest && runsProgram(oldest)) this.#discardedIds = [...this.#discardedIds, oldest.id].slice(-maxCommandIds);

    oldest?.send({ type: "FORGET" });
    return operation;
  }

  #perform(
    effect: SessionOperationEffect,
    operation: Operation,
    request: SessionOperation,
    transfer: AbortController,
  ): void {
    switch (effect.type) {
      case "execute":
        void this.commands.execute(operation, request.command ?? {});
        break;
      case "watch":
        this.#stopAfter(operation, this.#defaultTimeoutMs(operation, request));
        void this.commands.watch(operation);
        break;
      case "kill":
        this.commands.kill(operation, effect.cause);
        break;
      case "transfer":
        if (request.snapshot !== undefined) {
          const signal = AbortSignal.any([transfer.signal, this.#closed]);
          void this.interpreters.flush().then(() => takeSnapshot(this.#deps, operation, signal));
          break;
        }

        if (isCodeOperation(request)) void this.interpreters.perform(operation, request, transfer.signal);
        else if (isProcessRequest(request)) void performProcessRequest(this, operation, request);
        else void this.files.perform(operation, request, transfer.signal);

        break;
      case "abort":
        transfer.abort();
        break;
      case "reportDequeued":
        operation.add(dequeuedEvent(effect.cause));
        break;
      case "release":
        this.#timers.get(operation)?.();
        this.#timers.delete(operation);
        this.#fillSlots();
        this.#deps.changed();
        break;
      case "forget":
        this.#byId.delete(operation.id);
        this.commands.forget(operation);
        break;
      default:
        effect satisfies never;
    }
  }

  /** Starts the oldest queued commands. The free slots are derived from the states, so a slot cannot leak. */
  #fillSlots(): void {
    while (!this.#closed.aborted) {
      const foreground = this.unfinished.filter(({ needsSlot }) => needsSlot);
      const queued = foreground.filter(({ state }) => state === "Waiting");
      if (queued[0] === undefined || foreground.length - queued.length >= this.#deps.parallelism) return;

      queued[0].send({ type: "START" });
    }
  }

  #defaultTimeoutMs({ background, terminal }: Operation, { command }: SessionOperation): number | undefined {
    if (background || command?.timeoutMs !== undefined) return undefined;
    // The timeout of a resumed command is unknown, so it gets the longer default.
    return terminal || command === undefined ? this.#deps.terminalTimeoutMs : this.#deps.timeoutMs;
  }

  #stopAfter(operation: Operation, ms: number | undefined): void {
    if (ms === undefined || this.#closed.aborted) return;

    this.#timers.set(
      operation,
      this.#deps.clock.after(ms, () => operation.send({ type: "STOP", cause: "timed-out" })),
    );
  }
}

interface SnapshotDeps {
  /** Stores the session's files. */
  readonly snapshot: (signal: AbortSignal) => Promise<SessionResult>;
}

/** Performs the operation `snapshot`, and adds its result to the operation. */
async function takeSnapshot(deps: SnapshotDeps, operation: Operation, signal: AbortSignal): Promise<void> {
  try {
    operation.add({ type: "completed", seq: 1, result: await deps.snapshot(signal) });
  } catch (error) {
    const reason = signal.aborted ? "Cancelled" : error instanceof ArtifactInvalidError ? "Invalid" : "FileFailed";
    const why = signal.aborted ? "the operation was cancelled" : errorMessage(error);
    operation.add({ type: "failed", seq: 1, reason, message: `could not save the session's files: ${why}` });
  }
}
