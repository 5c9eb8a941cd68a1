/**
 * Recovers from a restart of the agent, by comparing this Pod's Runs with the executor's state. A *stray* is a program
 * whose Run was deleted or reassigned while the agent was down.
 */
import type { Run } from "#api/kinds/run.ts";
import { keyOf } from "#api/meta.ts";
import { resumption } from "#machines/attempt/resumption.ts";
import { type ExecutionId, type ExecutionSummary, executionKey } from "#runtime/executor-client.ts";
import { sleep } from "#system/ports.ts";
import { killAttempt } from "./attempts/execute.ts";
import { type AgentContext, isNewAssignment, isRunning } from "./context.ts";
import { firstHealthIntervalMs, healthIntervalMs } from "./deps.ts";
import { ExecutorCalls } from "./executor-calls.ts";
import { removeStrayFiles } from "./storage/stray-files.ts";
import { runWorkspaceSweeper } from "./storage/workspace-sweep.ts";

interface ExecutorState {
  readonly listed: readonly ExecutionSummary[];
  readonly openAttempts: readonly ExecutionId[];
  readonly bootId: string;
  readonly bootTime: number;
}

export async function recover(agent: AgentContext): Promise<void> {
  const { deps, state, shutdownSignal } = agent;
  const executor = await readExecutorState(agent);

  // 1. Resume the Runs that a previous agent process claimed.
  const summaries = new Map(executor.listed.map((summary) => [executionKey(summary), summary]));
  const claimedUids = new Set<string>();
  for (const run of agent.runInformer.values()) {
    if (run.status?.assignedPodUID !== deps.self.podUid || !isRunning(run)) continue;

    const key = executionKey({ runUid: run.metadata.uid, attempt: run.status.attempt ?? 0 });
    resume(agent, run, summaries.get(key), executor);
    claimedUids.add(run.metadata.uid);
  }

  // 2. Stop the strays, and store the logs of the attempts that have ended.
  const attempts = [...executor.listed, ...executor.openAttempts].map(({ runUid, attempt }) => ({ runUid, attempt }));
  const strays = new Map(attempts.filter(({ runUid }) => !claimedUids.has(runUid)).map((id) => [executionKey(id), id]));
  const endings = [...strays.values()].map((id) => endStray(agent, id));
  const isResumed = ({ runUid, attempt }: ExecutionId) => state.runners.get(runUid)?.id.attempt === attempt;
  deps.keeper?.storeLeftovers(isResumed, shutdownSignal);

  // 3. Without its Run, a program's directory is unknown, so no directory is touched until all strays have exited.
  state.endingStrays = Promise.all(endings).then(() => {
    state.endingStrays = undefined;
    if (!shutdownSignal.aborted) startDirectoryWork(agent);
  });
}

/** Starts to save, restore and remove directories. */
function startDirectoryWork(agent: AgentContext): void {
  const { deps, state, shutdownSignal } = agent;
  agent.workspaceCleaner.start(shutdownSignal);
  state.mayTransfer = true;
  for (const { metadata } of agent.workspaceInformer.values()) agent.workspaceTransfers.sync(metadata.name);

  void runWorkspaceSweeper(deps, shutdownSignal);
  void removeStrayFiles(deps, (uid) => state.runners.has(uid), shutdownSignal);
}

function resume(agent: AgentContext, run: Run, summary: ExecutionSummary | undefined, executor: ExecutorState): void {
  const runner = agent.createRunner(run);
  const bootTime = runner.mode.isResumable ? executor.bootTime : Number.POSITIVE_INFINITY;
  const event = run.status && resumption(run.status, summary !== undefined, bootTime);
  if (event === undefined) return;

  agent.state.runners.set(runner.runUid, runner);
  // An attempt that never started may not have been prepared. It makes this check itself when it is prepared.
  const hasStarted = event.type === "RESUME" && event.execution !== "NeverStarted";
  if (hasStarted && runner.workspace !== undefined) agent.workspaces.noteUse(runner.workspace);

  runner.resume(event, executor.bootId, summary?.exitTime);
}

/** Resumes a Run whose claim was stored only after {@link recover}. */
export async function resumeLate(agent: AgentContext, { metadata }: Run): Promise<void> {
  const { uid } = metadata;
  try {
    const executor = await readExecutorState(agent);
    const run = agent.runInformer.get(keyOf({ metadata }));
    if (run?.metadata.uid !== uid || agent.state.runners.has(uid) || !isNewAssignment(agent, run)) return;

    const summary = executor.listed.find(({ runUid, attempt }) => runUid === uid && attempt === run.status?.attempt);
    resume(agent, run, summary, executor);
  } catch (error) {
    if (agent.shutdownSignal.aborted) return;

    const fields = { run: keyOf({ metadata }), runUid: uid, error };
    agent.deps.logger.error("could not continue a Run after a delayed confirmation of its claim", fields);
  }
}

/** Waits until the executor responds, and returns its executions and boot ID. */
async function readExecutorState({ deps, disk, shutdownSignal }: AgentContext): Promise<ExecutorState> {
  const { clock, executor, logger } = deps;
  const startedAt = clock.monotonic();
  for (;;) {
    try {
      const before = await executor.health(shutdownSignal);
      disk.noteUsage(before.storages);
      const listed = await executor.list();
      const { bootId, bootTime, openAttempts = [] } = await executor.health(shutdownSignal);
      if (bootId === before.bootId) return { listed, openAttempts, bootId, bootTime };
    } catch (error) {
      shutdownSignal.throwIfAborted();
      logger.debug("the executor is not responding yet", { error });

      // On a busy node, frequent checks would take the CPU away from the executor's start.
      const pauseMs = Math.max(firstHealthIntervalMs, Math.round((clock.monotonic() - startedAt) / 40));
      await sleep(clock, Math.min(healthIntervalMs, pauseMs), shutdownSignal);
      shutdownSignal.throwIfAborted();
    }
  }
}

async function endStray({ deps, shutdownSignal }: AgentContext, id: ExecutionId): Promise<void> {
  try {
    await killAttempt(deps, id, "cancelled", shutdownSignal, deps.gracePeriodMs);
    await new ExecutorCalls(deps, shutdownSignal).forget(id);
  } catch (error) {
    if (shutdownSignal.aborted) return;

    deps.logger.warn("could not stop a program that no longer belongs to a Run", { ...id, error });
  }
}
