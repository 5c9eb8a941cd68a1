import { asError } from "#kube/outcome.ts";
import type { AttemptEvent } from "#machines/attempt.ts";
import type { Attempt, AttemptContext } from "./attempt.ts";
import { exitEvent, follow, lossEvent, nextExecutor } from "./execute.ts";

export interface TaskListener {
  send(event: AttemptEvent): void;
  /** Called before the exit is sent. After an agent restart, only the executor knows why the program was killed. */
  onKilled(cause: "cancelled" | "timed-out"): void;
  /** The program ended with its Pod, so the agent must not report a result. */
  onAbandoned(): void;
}

/** Logs a task's output and reports its exit. This continues while the program is being killed, so its last output is logged. */
export async function followTask(context: AttemptContext, attempt: Attempt, listener: TaskListener): Promise<void> {
  const { deps, life } = context;
  try {
    const log = await attempt.log.openFor(attempt.run, attempt.id);
    const end = await follow(deps, attempt.id, log, life);
    if ("exit" in end && end.exit.cause === "exited" && end.exit.leftoverProcesses > 0) {
      await log.system(`${end.exit.message}: background processes are stopped when the program exits`);
    }
    await attempt.log.end(attempt.run, attempt.layout);
    if ("exit" in end && end.exit.cause === "executor-stopped" && !context.isLeaving()) {
      // The kubelet also stops the executor's container when it evicts the Pod, and it signals the agent last.
      await nextExecutor(deps, attempt.bootId, life);
      life.throwIfAborted();
    }
    // The agent does not know whether the Pod was evicted, deleted or lost. As after an agent crash, the status stays unchanged
    // until the controller has seen what happened to the Pod.
    if (context.isLeaving() && ("lost" in end || end.exit.cause === "executor-stopped")) return listener.onAbandoned();
    if ("lost" in end) return listener.send(await lossEvent(deps, attempt.run, end.lost, life));
    if (end.exit.cause === "cancelled" || end.exit.cause === "timed-out") listener.onKilled(end.exit.cause);
    listener.send(exitEvent(end.exit, log));
  } catch (thrown) {
    if (life.aborted) return;
    const error = asError(thrown);
    deps.logger.error("attempt: could not follow the program's output", { ...attempt.logFields, error });
    listener.send({ type: "FAILED", reason: "AttemptLost", message: error.message });
  }
}
