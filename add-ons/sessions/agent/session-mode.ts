import type { Run } from "#api/kinds/run.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import type { Attempt, AttemptEffectDeps } from "#runtime/agent/attempts/attempt.ts";
import type { RunMode } from "#runtime/agent/attempts/run-mode.ts";
import { providePackages } from "#runtime/agent/dependencies/provide.ts";
import type { AgentDeps } from "#runtime/agent/deps.ts";
import { ExecutorCalls } from "#runtime/agent/executor-calls.ts";
import { ServiceMode } from "#runtime/agent/services/service-mode.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { readCommandIds } from "#runtime/snapshots/command-ids.ts";
import { parseDuration } from "#util/duration.ts";
import { saveForPause } from "./pause.ts";
import { Session } from "./session.ts";
import { restoreSession, saveSession } from "./snapshots.ts";

/** The timeout for a command in milliseconds, if neither the session nor the command sets one. */
const defaultOperationMs = 300_000;
const defaultQueueSize = 32;

type SessionSpec = NonNullable<NonNullable<Run["spec"]["mode"]>["session"]>;

export function sessionMode(context: AttemptEffectDeps, attempt: Attempt, spec: SessionSpec): RunMode {
  const { clock, logger, executor, files, self } = context.deps;
  const operationMs = parseDuration(spec.operationTimeout);
  return new ServiceMode(context, attempt, {
    timeouts: spec,
    reopensToDrain: true,
    stage: (signal) => restoreSession(context, attempt.run, attempt.layout, signal),
    configure: (base, signal) =>
      attempt.run.spec.workspace === undefined
        ? withHome(context.deps, attempt.run, base, signal)
        : inWorkspace(context, attempt, base, signal),
    create: (base, changed) =>
      new Session({
        clock,
        logger,
        executor,
        files,
        base,
        workingDir: spec.workingDir,
        changed,
        mask: attempt.log.mask,
        snapshot: async (signal) => ({
          snapshot: { runtime: self.runtime, ref: await saveSession(context, attempt, signal) },
        }),
        parallelism: spec.parallelism ?? 1,
        queueSize: spec.queueSize ?? defaultQueueSize,
        timeoutMs: operationMs ?? defaultOperationMs,
        terminalTimeoutMs: operationMs,
        home: spec.home,
        // No client can connect until the Run is Ready.
        isNew: attempt.run.status?.phase === "Running",
        previousCommands: attempt.number > 1 ? () => readCommandIds(files, attempt.layout) : undefined,
      }),
    save: async (service, isMove) =>
      service instanceof Session ? saveForPause(context, attempt, service, isMove) : undefined,
  });
}

/** Returns the settings for the processes of a session in a workspace, or the event that ends the attempt. */
async function inWorkspace(
  context: AttemptEffectDeps,
  attempt: Attempt,
  base: ExecuteRequest,
  signal: AbortSignal,
): Promise<ExecuteRequest | AttemptEvent> {
  // Opening the log also loads the values of `shared` that the session's outputs and errors must not reveal.
  await attempt.log.openFor(attempt.run, attempt.id);
  const request = await providePackages(context, attempt, base, signal);
  if ("type" in request) return request;

  // Only the installation writes to the log.
  await attempt.log.end(attempt.run, attempt.layout);
  return request;
}

/**
 * Creates a link unless the path is mounted, and succeeds if the path leads to the working directory. The kubelet sets
 * the variable in every container. Without it, the executor belongs to a local cluster, and must not change the
 * machine's directories.
 */
const linkScript = '[ -n "$KUBERNETES_SERVICE_HOST" ] && [ ! -e "$1" ] && ln -s "$PWD" "$1"; [ "$1" -ef . ]';

/**
 * Returns the settings for the session's processes. The agent cannot see the runtime container's files, so a command
 * creates the link.
 */
async function withHome(
  deps: Pick<AgentDeps, "clock" | "random" | "executor" | "logger">,
  { metadata, spec }: Pick<Run, "metadata" | "spec">,
  base: ExecuteRequest,
  signal: AbortSignal,
): Promise<ExecuteRequest> {
  const path = spec.mode?.session?.home;
  if (path === undefined) return base;

  const { random, logger } = deps;
  const id = { runUid: base.runUid, attempt: base.attempt, operation: `home:${random.uuid()}` };
  let isLinked = false;
  // Sessions on a shared Pod cannot all have the same path.
  if (spec.isolation === "Pod") {
    const calls = new ExecutorCalls(deps, signal);
    await calls.execute({ ...base, ...id, env: {}, args: ["sh", "-c", linkScript, "sh", path] });
    isLinked = (await calls.watch(id))?.exitCode === 0;
    await calls.forget(id);
    if (!isLinked) logger.warn("could not link a session's home directory", { run: metadata.name, path });
  }

  const HOME = isLinked ? path : base.workingDir;
  // Shells report PWD instead of the real path if both lead to the same directory.
  return { ...base, env: { ...base.env, PWD: HOME }, platformEnv: { ...base.platformEnv, HOME } };
}
