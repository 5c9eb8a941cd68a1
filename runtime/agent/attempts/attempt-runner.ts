/**
 * Runs one assignment of a Run to this Pod. The runner owns the attempt's directories and its program, and writes the
 * Run's status from the claim to the result. It also keeps the timeout, resumes the attempt after a restart of the
 * agent, and forwards drains and moves to a service.
 *
 * The attempt statechart (`machines/attempt/machine.ts`) decides the order of the effects, and the outcome. In one pass,
 * `#send` gives it an event, and `#perform` starts the effects that it returns. The result of an effect is the next
 * event. A successful attempt has these effects:
 *
 * 1. `claim` stores the `Running` phase before anything starts, so that an attempt never starts twice.
 * 2. `prepare` creates the directories and fetches the source, and `stage` adds the input artifacts.
 * 3. `start` and `follow` let the Run's mode (`run-mode.ts`) start the work, and follow it to its end.
 * 4. `collect` reads the outputs, and `upload` stores the artifacts.
 * 5. `report` writes the result, `cleanup` and `forget` remove the files and the executor's record, and `release` frees
 *    the slot.
 *
 * A cancellation, a timeout or the loss of the assignment leads to `kill`, which aborts the running effect. A drain of
 * an open session or function does not reach this statechart, because the service handles it.
 *
 * The effects have their own limits: `execute.ts` applies the grace period of a kill, `../artifacts/transfer.ts` limits
 * the time of an upload, and `../artifacts/failed-attempt.ts` decides whether a failed attempt leaves artifacts.
 */

import type { Run } from "#api/kinds/run.ts";
import type { Amounts } from "#api/kubernetes/quantity.ts";
import { annotations } from "#api/labels.ts";
import { isTerminal, requestsOf } from "#api/runs/spec.ts";
import { terminationOf } from "#api/sessions/moving.ts";
import type { RunLayout } from "#files/layout.ts";
import { removePausedRun, removeRun } from "#files/runs.ts";
import { asError } from "#kube/outcome.ts";
import type { Interruption, Kill } from "#machines/attempt/events.ts";
import {
  type AttemptEffect,
  type AttemptEvent,
  type AttemptSnapshot,
  attemptMachine,
  newAttempt,
} from "#machines/attempt/machine.ts";
import { step } from "#machines/lib/settle.ts";
import type { ExecutionId, ExecutorHealth } from "#runtime/executor-client.ts";
import { maskedLogger } from "#runtime/logs/text-mask.ts";
import { sleep } from "#system/ports.ts";
import { stage, upload } from "../artifacts/transfer.ts";
import { killGraceMs } from "../deps.ts";
import { ExecutorCalls } from "../executor-calls.ts";
import { AttemptIdentity } from "../identity/attempt-identity.ts";
import { configMapsOf, readsOwner } from "../reads/attempt-reads.ts";
import type { MoveRequest, Service } from "../services/service.ts";
import { sharesIn } from "../sharing/background.ts";
import { Attempt, type AttemptEffectDeps } from "./attempt.ts";
import { reportCommit, reportOutcome, writeClaim } from "./attempt-status.ts";
import { AttemptTimer } from "./attempt-timer.ts";
import { collect, salvage } from "./collect.ts";
import { killAttempt } from "./execute.ts";
import { type PreparedAttempt, prepare } from "./prepare.ts";
import type { CreateRunMode, RunMode } from "./run-mode.ts";
import { isAssignedHere } from "./run-status-writer.ts";

/**
 * Enough to end the running commands of a session and then its background processes, even if all of them ignore
 * SIGTERM.
 */
const endingTimeoutMs = 2 * killGraceMs + 1000;

export interface RunnerContext extends AttemptEffectDeps {
  readonly createMode: CreateRunMode;
  /** Called when the runner has nothing left to do for this assignment of the Run. */
  readonly onDone: (runner: AttemptRunner) => void;
}

/** A result that arrives too late is ignored, because the current state has no transition for it. */
export class AttemptRunner {
  readonly runUid: string;
  readonly epoch: number;
  readonly requests: Amounts;
  readonly #context: RunnerContext;
  readonly #attempt: Attempt;
  readonly #identity: AttemptIdentity | undefined;
  readonly mode: RunMode;
  #snapshot: AttemptSnapshot = newAttempt();
  /** Set by the `prepare` effect, which always precedes the `start` effect in the same agent process. */
  #prepared: PreparedAttempt | undefined;
  /** Aborts the running effect. */
  #work = new AbortController();
  /** The running effect, and the task that follows the program's output. */
  readonly #pending = new Set<Promise<void>>();
  /** Settles when the Run's files have been removed, or the removal has failed. */
  #removed: Promise<void> = Promise.resolve();
  readonly #timer: AttemptTimer;
  /** Shortens the time limit of the upload. */
  readonly #terminated = new AbortController();
  #ending: Promise<void> | undefined;
  #isAskedToMove = false;
  readonly #processesExited = new AbortController();
  readonly #opened = Promise.withResolvers<void>();

  constructor(run: Run, context: RunnerContext) {
    this.runUid = run.metadata.uid;
    this.epoch = run.status?.assignmentEpoch ?? 0;
    this.requests = requestsOf(run.spec) ?? {};
    const deps = { ...context.deps, ...context.deps.volumeOf?.(run) };
    this.#attempt = new Attempt(run, deps);
    this.#timer = new AttemptTimer(deps.clock, this.#attempt, () => this.#timeOut());
    const logger = maskedLogger(deps.logger, this.#attempt.log.mask);
    this.#context = { ...context, deps: { ...deps, logger } };
    this.#identity = run.spec.identity && new AttemptIdentity(this.#context, this.#attempt, run.spec.identity);
    this.mode = context.createMode(this.#context, this.#attempt);
  }

  #send(event: AttemptEvent): void {
    if (this.#context.shutdownSignal.aborted) return;

    const { snapshot, effects } = step(attemptMachine, this.#snapshot, event);
    this.#snapshot = snapshot;
    for (const effect of effects) this.#perform(effect);
  }

  #perform(effect: AttemptEffect): void {
    const { deps, shutdownSignal } = this.#context;
    switch (effect.type) {
      case "claim":
        this.#runEffect(() => this.#claim());
        return;
      case "prepare":
        this.#runEffect((signal) => this.#prepare(signal));
        return;
      case "stage":
        this.#runEffect(async (signal) => {
          const failed = await this.mode.stage?.(signal);
          return failed ?? stage(this.#context, this.run, this.#attempt.layout, signal);
        });
        return;
      case "start":
        this.#runEffect((signal) => this.mode.start(this.#prepared ?? {}, signal));
        return;
      case "follow":
        this.#timer.refresh();
        this.#followProgram();
        this.#opened.resolve();
        return;
      case "reattach":
        this.#attempt.tokensMasked = this.#identity?.resume();
        this.#followProgram();
        return;
      case "collect":
        this.#runEffect(() =>
          effect.outcome ? salvage(deps, this.#attempt, effect.outcome) : collect(deps, this.#attempt),
        );
        return;
      case "upload": {
        const terminated = effect.isTerminated ? AbortSignal.abort("terminated") : this.#terminated.signal;
        const program = { secrets: this.#attempt.log.allSecrets, outcome: effect.outcome, terminated };
        this.#runEffect((signal) => upload(this.#context, this.run, this.#attempt.layout, program, signal));
        return;
      }
      case "limitUpload":
        this.#terminated.abort("terminated");
        return;
      case "kill":
        this.#kill(effect);
        return;
      case "report":
        this.#runEffect(() => reportOutcome(this.#context, this.#attempt, effect.outcome, effect.howKilled));
        return;
      case "cleanup":
        this.#identity?.stop();
        this.#removed = this.#background("could not remove the Run's files", () => this.#removeFiles(effect.isSaved));
        return;
      case "forget":
        void this.#background("could not remove the attempt from the executor", () =>
          new ExecutorCalls(deps, shutdownSignal).forget(this.id),
        );
        return;
      case "release":
        this.#release();
        return;
      default:
        effect satisfies never;
    }
  }

  get id(): ExecutionId {
    return this.#attempt.id;
  }

  get done(): boolean {
    return this.#snapshot.hasTag("terminal");
  }

  /** Whether the Run is unclaimed and no claim is in flight. */
  get waiting(): boolean {
    return this.#snapshot.hasTag("unclaimed");
  }

  /** Whether the Run is a task whose program has yet to exit. */
  get isRunningTask(): boolean {
    return !this.mode.isService && this.#snapshot.hasTag("beforeExit");
  }

  /** Whether the session is going to need the store, because its Pod is being deleted or its node is cordoned. */
  get expectsSave(): boolean {
    return this.#isAskedToMove || this.run.metadata.annotations?.[annotations.saveExpected] !== undefined;
  }

  get layout(): RunLayout {
    return this.#attempt.layout;
  }

  get run(): Run {
    return this.#attempt.run;
  }

  get workspace(): string | undefined {
    return this.run.spec.workspace?.name;
  }

  /**
   * Set when a session or function begins to end. Resolves when its processes have exited, or after a few seconds,
   * because a drain can take any length of time.
   */
  get ending(): Promise<void> | undefined {
    return this.#ending;
  }

  #noteEnding(): void {
    if (!this.mode.isService) return;

    this.#ending ??= sleep(this.#context.deps.clock, endingTimeoutMs, this.#processesExited.signal);
  }

  /** Accepts the Run. `bootId` is the executor's boot ID from before the claim. */
  admit(bootId: string): void {
    this.#attempt.bootId = bootId;
    this.#send({ type: "ADMIT" });
  }

  reject(message: string): void {
    this.#send({ type: "REFUSE", message });
  }

  /** Stops the attempt because its Pod is being deleted. An attempt that is not active ignores this. */
  interrupt(interruption: Interruption, { graceMs, isFinal }: { graceMs: number; isFinal: boolean }): void {
    this.#attempt.forbidsRetry ||= isFinal;
    this.#attempt.graceMs = graceMs;
    this.#send({ type: "INTERRUPT", ...interruption });
  }

  /** Moves a session to another Pod. Repeat the call, because a session that is still opening ignores it. */
  move(request: MoveRequest): void {
    this.#isAskedToMove = true;
    this.mode.host?.move(request);
  }

  /**
   * Resumes the attempt after an agent restart.
   * @param exitTime when the program exited, in milliseconds since the epoch; undefined if it has not exited
   */
  resume(event: AttemptEvent, bootId: string, exitTime: number | undefined): void {
    this.#attempt.bootId = bootId;
    if (exitTime !== undefined) this.#attempt.unattendedMs = Math.max(0, this.#context.deps.clock.now() - exitTime);

    this.#send(event);
    this.#timer.resume(exitTime);
    this.observe(this.run);
  }

  /** Handles the latest version of the Run. Pass undefined if the Run was deleted or is assigned to another Pod. */
  observe(run: Run | undefined): void {
    if (this.done) return;
    if (run === undefined || run.metadata.uid !== this.runUid || !this.#isStillAssigned(run)) {
      this.#send({ type: "FENCED" });
      return;
    }

    this.#attempt.run = run;
    this.#timer.refresh();

    const termination = terminationOf(run);
    if (termination === undefined) {
      this.mode.host?.noteChange();
      return;
    }

    this.#noteEnding();
    // After an agent restart, a service has no host until it is open again; it then observes the Run once more.
    const isServing = this.mode.host !== undefined || (this.mode.isService && this.#snapshot.hasTag("executing"));
    if (termination.mode === "Drain" && isServing) {
      this.mode.host?.drain(termination.message ?? "a drain was requested");
      return;
    }

    this.#send({ type: "CANCEL", message: termination.message ?? "cancelled by user" });
  }

  #isStillAssigned(run: Run): boolean {
    return isAssignedHere(run, this.#context.deps, this.epoch) && !isTerminal(run.status?.phase);
  }

  async #removeFiles(isSaved: boolean): Promise<void> {
    const { deps, pools } = this.#context;
    const { layout } = this.#attempt;

    if (layout.workspace === undefined) await deps.sourceReads?.release(readsOwner(this.run));
    // The processes of a Run that shares its workspace can outlive the Run.
    await pools.environments.release(layout.attemptDirectory, () => sharesIn(this.run) === undefined);
    await (isSaved ? removePausedRun(deps.files, layout, this.id) : removeRun(deps.files, layout));
  }

  /** Runs an effect and sends its result. An unexpected error fails the attempt, so that the attempt does not hang. */
  #runEffect(effect: (signal: AbortSignal) => Promise<AttemptEvent>): void {
    const { signal } = this.#work;
    this.#track(async () => {
      try {
        this.#send(await effect(signal));
      } catch (thrown) {
        if (signal.aborted || this.#context.shutdownSignal.aborted) return;

        const error = asError(thrown);
        this.#context.deps.logger.error("attempt: an operation failed unexpectedly", {
          ...this.#attempt.logFields,
          error,
        });
        this.#send({ type: "FAILED", reason: "StartFailed", message: error.message });
      }
    });
  }

  #track(work: () => Promise<void>): void {
    const promise = work().finally(() => this.#pending.delete(promise));
    this.#pending.add(promise);
  }

  #background(problem: string, work: () => Promise<void>): Promise<void> {
    return work().catch((error: unknown) => {
      if (!this.#context.shutdownSignal.aborted)
        this.#context.deps.logger.warn(problem, { ...this.#attempt.logFields, error });
    });
  }

  async #claim(): Promise<AttemptEvent> {
    const written = await writeClaim(this.#context, this.#attempt, this.epoch);
    if (written.kind === "fenced") return { type: "FENCED" };

    this.#attempt.markClaimed(written.run);
    this.#timer.start();
    return { type: "CLAIMED" };
  }

  async #prepare(signal: AbortSignal): Promise<AttemptEvent> {
    this.#prepared = await prepare(this.#context, this.run, this.#attempt.layout, signal);
    await this.#attempt.log.maskSecrets(this.#prepared.variables?.secrets ?? []);

    const { event, commit, variables } = this.#prepared;
    this.#attempt.configMaps = variables && (await configMapsOf(this.#context.deps, this.run, variables.env));
    if (commit && !(await reportCommit(this.#context, this.#attempt, commit))) return { type: "FENCED" };
    if (event.type !== "PREPARED" || this.#identity === undefined) return event;
    return (await this.#identity.start(signal)) ?? event;
  }

  #release(): void {
    const { shutdownSignal, onDone } = this.#context;
    this.#opened.resolve();
    this.mode.host?.close("the session has ended");
    this.#identity?.stop();
    this.#timer.stop();
    this.#processesExited.abort("gone");

    // The next attempt of the Run uses the same directories.
    void this.#removed.then(() => shutdownSignal.aborted || onDone(this));
  }

  #timeOut(): void {
    this.#send({ type: "TIMEOUT", message: `the attempt ran longer than ${this.run.spec.timeout}` });
  }

  /** The session or function that serves the Run's requests. Undefined while the Run accepts no requests. */
  get service(): Service | undefined {
    return this.mode.host?.service;
  }

  /** Resolves when a session or function has opened or ended. Undefined once the Run is Ready. */
  get opening(): Promise<void> | undefined {
    const phase = this.run.status?.phase;
    return phase === "Scheduled" || phase === "Running" ? this.#opened.promise : undefined;
  }

  /**
   * Handles the executor's health. A service has lost its processes if it has exceeded a limit or the executor has
   * restarted.
   */
  noteExecutor(health: ExecutorHealth): void {
    if (this.mode.host === undefined) return;

    const breach = this.#attempt.breachIn(health);
    if (breach !== undefined) this.#send({ type: "LIMIT_EXCEEDED", ...breach });
    if (health.bootId === this.#attempt.bootId) return;

    this.#send({ type: "FAILED", reason: "AttemptLost", message: "the Runtime container restarted" });
  }

  #followProgram(): void {
    this.mode.follow({
      send: (event) => this.#send(event),
      runEffect: (effect) => this.#runEffect(effect),
      track: (work) => this.#track(work),
      onTimedOut: () => this.#timeOut(),
      onAbandoned: () => this.#context.onDone(this),
      onReopened: () => this.observe(this.run),
      onProcessesExited: () => this.#processesExited.abort("gone"),
    });
  }

  /** Aborts the running effect and kills the program. Sends GONE when both have finished. */
  #kill({ cause, message }: Kill): void {
    const { deps, shutdownSignal } = this.#context;
    this.#noteEnding();
    this.mode.host?.close(message);
    this.#work.abort(new Error("the attempt was stopped"));
    this.#work = new AbortController();
    const pending = [...this.#pending];
    void (async () => {
      try {
        const graceMs = this.mode.isService ? killGraceMs : (this.#attempt.graceMs ?? deps.gracePeriodMs);
        const howKilled = await killAttempt(deps, this.id, cause, shutdownSignal, graceMs);
        this.#processesExited.abort("gone");
        await Promise.all(pending);
        this.#send({ type: "GONE", howKilled });
      } catch (error) {
        if (!shutdownSignal.aborted)
          deps.logger.error("attempt: could not stop the program", { ...this.#attempt.logFields, error });
      }
    })();
  }
}
