import { initialInputOf } from "#api/artifacts/initial-input.ts";
import { hasNoResults } from "#files/runs.ts";
import { asError } from "#kube/outcome.ts";
import { describeReplacedLinks } from "#runtime/artifacts/replaced-links.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import { executeRequest, exitEvent, follow, lossEvent, nextExecutor, start } from "../attempts/execute.ts";
import type { AttemptControl, CreateRunMode } from "../attempts/run-mode.ts";
import { type CacheServerDeps, serveCaches } from "../caches/cache-server.ts";
import { providePackages } from "../dependencies/provide.ts";
import { reviewSharing } from "../sharing/review.ts";
import { adviseOnExit } from "./exit-advice.ts";

/** Runs one program to its end. */
export const taskMode: CreateRunMode = (context, attempt) => ({
  isResumable: true,
  isService: false,
  async start(prepared, signal) {
    const base = executeRequest(context.deps, attempt, prepared);
    const request = await providePackages(context, attempt, base, signal);
    if ("type" in request) return request;

    const directory = cacheServerOf(context, attempt)?.directory;
    if (directory === undefined) return start(context.deps, request, signal);

    await context.deps.files.makeDirectory(directory);
    const digest = initialInputOf(attempt.run.spec)?.ref.digest;
    const platformEnv = {
      ...request.platformEnv,
      KRUNTIME_CACHE_DIR: directory,
      ...(digest && { KRUNTIME_SOURCE_DIGEST: digest }),
    };
    return start(context.deps, { ...request, platformEnv }, signal);
  },
  follow(control) {
    const server = cacheServerOf(context, attempt);
    const exited = server && new AbortController();
    if (exited) void serveCaches(server, AbortSignal.any([context.shutdownSignal, exited.signal]));

    control.track(() => followTask(context, attempt, control).finally(() => exited?.abort()));
  },
});

/** Returns undefined unless the Run asks for caches, and the Runtime keeps them. */
function cacheServerOf({ deps, pools }: AttemptEffectDeps, { run, layout }: Attempt): CacheServerDeps | undefined {
  const { caches } = deps;
  const scopes = run.spec.mode?.task?.cache?.scopes;
  if (scopes === undefined || !caches?.budgetBytes) return undefined;
  return { ...deps, caches, scopes, transfers: pools.transfer, disk: pools.disk, directory: layout.cache };
}

/**
 * Logs a task's output and reports its exit. This continues while the program is being killed, so its last output is
 * logged.
 */
async function followTask(context: AttemptEffectDeps, attempt: Attempt, control: AttemptControl): Promise<void> {
  const { deps, shutdownSignal } = context;
  try {
    if (attempt.tokensMasked) await attempt.tokensMasked;

    const log = await attempt.log.openFor(attempt.run, attempt.id);
    const end = await follow(deps, attempt.id, log, shutdownSignal);
    if ("exit" in end && end.exit.cause === "exited" && end.exit.leftoverProcesses > 0) {
      await log.system(`${end.exit.message}: background processes are stopped when the program exits`);
    }

    if ("exit" in end && end.exit.cause === "exited") await adviseOnExit(context, attempt, end.exit, log);
    if ("exit" in end) attempt.usage = end.exit.usage;

    const hasSucceeded = "exit" in end && end.exit.cause === "exited" && end.exit.exitCode === 0;
    attempt.sharing = await reviewSharing(deps.files, attempt.run, attempt.layout, hasSucceeded, attempt.log.secrets);
    for (const warning of attempt.sharing?.warnings ?? []) await log.system(attempt.log.mask(warning));
    // The log ends before the upload starts. A program that was stopped has no time for another walk.
    if ("exit" in end && end.exit.cause === "exited" && !hasNoResults(deps.files, attempt.layout)) {
      const lines = await describeReplacedLinks(deps.files, attempt.layout.artifacts, deps.artifactLimits);
      for (const line of lines) await log.system(attempt.log.mask(line));
    }

    await attempt.log.end(attempt.run, attempt.layout);
    if ("exit" in end && end.exit.cause === "executor-stopped" && !context.isLeaving()) {
      // The kubelet also stops the executor's container when it evicts the Pod, and it signals the agent last.
      await nextExecutor(deps, attempt.bootId, shutdownSignal);
      shutdownSignal.throwIfAborted();
    }

    // The agent does not know whether the Pod was evicted, deleted or lost. As after an agent crash, the status stays
    // unchanged until the controller has seen what happened to the Pod.
    if (context.isLeaving() && ("lost" in end || end.exit.cause === "executor-stopped")) return control.onAbandoned();
    if ("lost" in end) return control.send(await lossEvent(deps, attempt.run, end.lost, shutdownSignal));
    if (end.exit.cause === "timed-out") control.onTimedOut();

    control.send(exitEvent(end.exit, log));
  } catch (thrown) {
    if (shutdownSignal.aborted) return;

    const error = asError(thrown);
    deps.logger.error("attempt: could not follow the program's output", { ...attempt.logFields, error });
    control.send({ type: "FAILED", reason: "AttemptLost", message: error.message });
  }
}
