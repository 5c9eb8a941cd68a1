import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { runtimes } from "#api/resources.ts";
import { canChangePods, movesWithItsFiles } from "#api/sessions/moving.ts";
import { savesWithoutRuntime } from "#api/workspaces/save.ts";
import { workspaceLayout } from "#files/layout.ts";
import { pods } from "#kube/builtin.ts";
import { isEvicted } from "#kube/pod-disruption.ts";
import type { Interruption } from "#machines/attempt/events.ts";
import { savedDirectories } from "#runtime/snapshots/format.ts";
import { sleep } from "#system/ports.ts";
import { parseTime } from "#util/time.ts";
import type { AttemptRunner } from "../attempts/attempt-runner.ts";
import { type AgentDeps, killGraceMs } from "../deps.ts";
import { hasProcesses } from "./save-restore.ts";
import { graceIfDue, latestStarts, type WorkspaceSize } from "./save-schedule.ts";
import type { WorkspaceTransfers } from "./transfers.ts";

const checkIntervalMs = 250;
const measureIntervalMs = 2000;
/** A second deletion can shorten the Pod's grace period. */
const podIntervalMs = 5000;
/** The end of the Pod's grace period, in which the executor stops the remaining processes. */
const shutdownMs = 5000;
/** How long a session that must move can take to finish or stop its operations, before its save starts. */
const sessionStopMs = 10_000;

const empty: WorkspaceSize = { bytes: 0, entries: 0 };

/** The name of a session's save. No workspace has such a name. */
const saveOf = ({ runUid }: AttemptRunner): string => `session/${runUid}`;

/**
 * Stops the Runs of a terminating Pod in time to save their workspaces, and moves its sessions. Each drain has one
 * instance.
 */
export class LastSaves {
  readonly #deps: AgentDeps;
  readonly #transfers: WorkspaceTransfers;
  readonly #runners: ReadonlyMap<string, AttemptRunner>;
  readonly #start: number;
  readonly #sizes = new Map<string, WorkspaceSize>();
  /** The workspaces of active Runs that have background processes. */
  #withProcesses: ReadonlySet<string> = new Set();
  readonly #interrupted = new Set<AttemptRunner>();
  /** Undefined until the deletion is confirmed. A local cluster also stops its agents without deleting their Pods. */
  #podEnd: number | undefined;
  #reason: Interruption["reason"] = "PodDeleted";
  #podSavesWorkspaces = false;
  /** It is read only if the Pod has a session. */
  #runtime: RuntimeSpec | undefined;

  constructor(deps: AgentDeps, transfers: WorkspaceTransfers, runners: ReadonlyMap<string, AttemptRunner>) {
    this.#deps = deps;
    this.#transfers = transfers;
    this.#runners = runners;
    this.#start = deps.clock.now();
  }

  get hasInterrupted(): boolean {
    return this.#interrupted.size > 0;
  }

  /**
   * Resolves after the drain timeout. Unfinished saves extend the wait until the Pod is about to be killed.
   * @param signal must be aborted afterwards
   */
  async wait(timeoutMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const drainEnd = this.#start + timeoutMs;
    let isSaved = false;
    void this.#transfers.drained(signal).then(() => {
      isSaved = true;
    });
    void this.#repeat(() => this.#measure(), measureIntervalMs, signal);
    const firstReads = Promise.all([
      this.#repeat(() => this.#readPod(signal), podIntervalMs, signal),
      this.#repeat(() => this.#findProcesses(signal), measureIntervalMs, signal),
    ]);
    await Promise.race([firstReads, sleep(clock, podIntervalMs, signal)]);
    while (!signal.aborted) {
      // The drain also waits for a save that the controller has yet to request.
      const awaitsSave = this.#transfers.pendingSaves().length > 0 || (this.#podSavesWorkspaces && !isSaved);
      const hasSessions = this.#movingSessions().length > 0;
      if (awaitsSave || hasSessions) this.#stopDueRuns(drainEnd);

      const isStopping = hasSessions || this.#runners.values().some((runner) => this.#interrupted.has(runner));
      const end = isSaved && !isStopping ? drainEnd : Math.max(drainEnd, (this.#podEnd ?? 0) - shutdownMs);
      if (clock.now() >= end) return;

      await sleep(clock, Math.min(checkIntervalMs, end - clock.now()), signal);
    }
  }

  #movingSessions(): AttemptRunner[] {
    return [...this.#runners.values()].filter(({ run }) => movesWithItsFiles(run.spec, this.#runtime));
  }

  /** The executor stops no task while the drain waits for a save, so this also stops the tasks without a workspace. */
  #stopDueRuns(drainEnd: number): void {
    const { clock, gracePeriodMs = killGraceMs } = this.#deps;
    const podEnd = this.#podEnd;
    if (podEnd === undefined) return;

    const workspaces = this.#transfers.pendingSaves();
    const sessions = this.#movingSessions();
    const saves = [...workspaces, ...sessions.map(saveOf)];
    const sizes = new Map(saves.map((name) => [name, this.#sizes.get(name) ?? empty]));
    // A deletion with its own grace period can end the Pod before the drain timeout.
    const drainMs = Math.min(drainEnd, podEnd) - this.#start;
    const starts = latestStarts(sizes, podEnd, drainMs);
    const isDue = (name: string, aheadMs = 0) =>
      clock.now() >= Math.min(drainEnd, (starts.get(name) ?? Number.POSITIVE_INFINITY) - aheadMs);
    for (const name of workspaces) if (isDue(name)) this.#transfers.markDue(name);
    for (const session of sessions) session.move(isDue(saveOf(session), sessionStopMs) ? "Now" : "WhenIdle");
    if (sessions.length > 0) void this.#transfers.announceSaves();

    for (const runner of this.#runners.values()) {
      const { workspace = "", isRunningTask } = runner;
      // Only the failure of a running task allows a save without the processes, so stopping other Runs gains nothing.
      if (this.#withProcesses.has(workspace) && !isRunningTask) continue;

      const saveStart = starts.get(workspace);
      const run = { graceMs: gracePeriodMs, isRunningTask };
      const graceMs = graceIfDue(run, { now: clock.now(), drainEnd, podEnd, saveStart });
      if (graceMs !== undefined) this.#interrupt(runner, graceMs, saveStart !== undefined);
    }
  }

  /** A task may depend on background processes, so it is not retried without them. Its cleanup still gets the files. */
  #interrupt(runner: AttemptRunner, graceMs: number, isForSave: boolean): void {
    const { workspace = "" } = runner;
    const isFinal = this.#withProcesses.has(workspace);
    if (isFinal) this.#transfers.saveWithoutProcesses(workspace);

    const when = isForSave ? `in time to save workspace ${workspace}` : "at the drain timeout";
    const note = isFinal ? "; it cannot be retried on another Pod, because background processes do not move" : "";
    const message = `Pod ${this.#deps.self.pod} is being deleted, so the attempt was stopped ${when}${note}`;
    runner.interrupt({ reason: this.#reason, message }, { graceMs, isFinal });
    this.#interrupted.add(runner);
  }

  async #readPod(signal: AbortSignal): Promise<void> {
    const { client, self } = this.#deps;
    const pod = await client.of(pods).get({ namespace: self.namespace, name: self.pod }, signal);
    const { deletionTimestamp, deletionGracePeriodSeconds: graceSeconds = Number.POSITIVE_INFINITY } = pod.metadata;
    if (isEvicted(pod)) this.#reason = "PodEvicted";

    this.#podSavesWorkspaces = savesWithoutRuntime(pod);
    const end = parseTime(deletionTimestamp);
    if (end === undefined) return;

    // The timestamp is too late if this node's clock lags behind the API server's clock.
    this.#podEnd = Math.min(end, this.#start + graceSeconds * 1000);
    if (this.#deps.store === undefined || !this.#runners.values().some(({ run }) => canChangePods(run.spec))) return;

    this.#runtime ??= (await client.of(runtimes).get({ namespace: self.namespace, name: self.runtime }, signal)).spec;
  }

  async #measure(): Promise<void> {
    const { files } = this.#deps;
    for (const name of this.#transfers.pendingSaves()) {
      // Only a save that waits needs an estimate, and a measurement would slow the others down.
      if (this.#runners.size === 0 && !this.#transfers.waitsForProcesses(name)) continue;

      const { directory, reserved, sharedTmp } = workspaceLayout(files.root, name);
      this.#sizes.set(name, await this.#sizeOf([directory, reserved, sharedTmp]));
    }

    for (const session of this.#movingSessions()) {
      // An idle session can wait too, for a client that has yet to acknowledge a result.
      this.#sizes.set(saveOf(session), await this.#sizeOf(savedDirectories(session.layout).values()));
    }
  }

  async #sizeOf(directories: Iterable<string>): Promise<WorkspaceSize> {
    let total = empty;
    for (const directory of directories) {
      const { bytes, entries } = (await this.#deps.directorySize?.(directory)) ?? empty;
      total = { bytes: total.bytes + bytes, entries: total.entries + entries };
    }

    return total;
  }

  async #findProcesses(signal: AbortSignal): Promise<void> {
    const found = new Set<string>();
    for (const name of new Set(this.#runners.values().map(({ workspace }) => workspace))) {
      if (name !== undefined && (await hasProcesses(this.#deps, name, signal))) found.add(name);
    }

    this.#withProcesses = found;
  }

  /** Resolves after the first call of `work`, and repeats the call until `signal` is aborted. */
  async #repeat(work: () => Promise<void>, intervalMs: number, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    if (signal.aborted) return;

    await work().catch((error: unknown) => logger.debug("could not plan the last saves; retrying", { error }));
    void sleep(clock, intervalMs, signal).then(() => this.#repeat(work, intervalMs, signal));
  }
}
