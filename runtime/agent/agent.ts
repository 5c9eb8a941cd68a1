/**
 * The agent of a Runtime Pod. It owns the Runs that the scheduler has assigned to the Pod, and the directories of the
 * workspaces that are bound to it. It writes the status of those Runs from the claim to the result. It reports saves
 * and restores in a workspace's annotation, and removes the workspace's finalizer after its cleanup.
 *
 * Each assignment of a Run gets one `AttemptRunner`. The agent keeps no journal: after a restart, it recovers from the
 * API server and the executor. `context.ts` declares its state.
 */
import type { Run } from "#api/kinds/run.ts";
import { keyOf } from "#api/meta.ts";
import { sleep } from "#system/ports.ts";
import { admitRun } from "./attempts/admission.ts";
import type { AttemptRunner } from "./attempts/attempt-runner.ts";
import { type AgentContext, createAgentContext, isNewAssignment, isRunning } from "./context.ts";
import type { AgentDeps } from "./deps.ts";
import { drainWork } from "./drain-work.ts";
import { watchHealth } from "./health.ts";
import { recover, resumeLate } from "./recovery.ts";
import type { RunModeDeps } from "./run-modes.ts";
import type { Service } from "./services/service.ts";
import { endWorkspaceUse, registerWatches, startWatches } from "./watches.ts";

/** One pass over a Run, which follows each of its watch events. */
function syncRun(agent: AgentContext, run: Run): void {
  if (!agent.state.hasRecovered || agent.shutdownSignal.aborted) return;

  // 1. Pass a change, such as a cancellation, to the Run's runner.
  const runner = agent.state.runners.get(run.metadata.uid);
  if (runner !== undefined) {
    runner.observe(run);
    if (runner.expectsSave) void agent.workspaceTransfers.announceSaves();
    return;
  }

  // 2. Give a new assignment a runner, which claims the Run or hands it back.
  if (!isNewAssignment(agent, run)) return;
  if (run.status?.phase === "Scheduled") admitRun(agent, run);
  // A previous agent process sent this claim before it died, and it was stored after this process started.
  else if (isRunning(run)) void resumeLate(agent, run);
}

async function start(agent: AgentContext): Promise<void> {
  // 1. Resume the Runs of the previous agent process, and stop the programs that have lost their Run.
  await startWatches(agent);
  agent.workspaces.noteInherited();
  await recover(agent);
  agent.state.hasRecovered = true;

  // 2. Handle the Runs that have arrived in the meantime.
  for (const run of agent.runInformer.values()) syncRun(agent, run);

  // 3. Start the background work. The first successful health check makes the Pod ready.
  agent.backgroundCleaner.start(agent.shutdownSignal);
  void watchHealth(agent);
  agent.startStoreSweeper();
}

/** Frees the slot of a runner that has nothing left to do. */
function finishRun(agent: AgentContext, runner: AttemptRunner): void {
  const { deps, state } = agent;
  state.runners.delete(runner.runUid);
  deps.keeper?.keep(runner.id, agent.shutdownSignal);

  const run = agent.runInformer.get(keyOf(runner.run));
  if (run?.metadata.uid === runner.runUid) {
    state.finishedAssignments.set(runner.runUid, runner.epoch);
    // The same Run may be back, because it was retried, or handed back and reassigned.
    syncRun(agent, run);
  }

  endWorkspaceUse(agent, runner.workspace);
  state.checkDrained?.();
}

export interface Agent {
  /** Resolves when the agent has recovered its state from before a restart, and accepts work. */
  start(): Promise<void>;
  /**
   * Stops accepting work. Resolves when nothing is running or waiting to be saved, or after `timeoutMs`. Unless
   * `discardsFiles` is set, saves can also use the rest of the Pod's grace period.
   */
  drain(timeoutMs: number, options?: { readonly discardsFiles: boolean }): Promise<void>;
  /** Stops immediately, as a crash would. Programs keep running. */
  stop(): void;
  readonly ready: boolean;
  /** Resolves as soon as the agent has been ready once, or after `timeoutMs`. */
  whenStarted(timeoutMs: number): Promise<void>;
  /** The session or function of a Run, by its UID. */
  service(runUid: string): Service | undefined;
  /** Resolves when a Run that is still opening has opened or ended. Returns undefined for any other Run. */
  opening(runUid: string): Promise<void> | undefined;
  /** The number of active Runs in this Pod. */
  readonly activeRuns: number;
  /** Whether the Pod has a store, and a workspace that it may have to save. */
  readonly mayNeedSaves: boolean;
}

/** @param onReady called when readiness changes */
export function createAgent(deps: AgentDeps & RunModeDeps, onReady: (ready: boolean) => void = () => {}): Agent {
  const shutdown = new AbortController();
  const agent: AgentContext = createAgentContext(deps, shutdown.signal, {
    onReady,
    onRunnerDone: (runner) => finishRun(agent, runner),
  });
  registerWatches(agent, (run) => syncRun(agent, run));

  const { state } = agent;
  return {
    start: () => start(agent),
    drain: (timeoutMs, options) => drainWork(agent, timeoutMs, options),
    stop: () => shutdown.abort(new Error("the agent has stopped")),
    whenStarted: (timeoutMs) => sleep(deps.clock, timeoutMs, state.starting.signal),
    service: (runUid) => state.runners.get(runUid)?.service,
    opening: (runUid) => state.runners.get(runUid)?.opening,
    get ready() {
      return state.isReady;
    },
    get activeRuns() {
      return state.runners.size;
    },
    get mayNeedSaves() {
      return agent.workspaceTransfers.mayNeedSaves;
    },
  };
}
