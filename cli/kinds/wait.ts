import type { Run } from "#api/kinds/run.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { findCondition, isTrue } from "#api/status/conditions.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import { createSummaryClient } from "#kube/client.ts";
import { DeletedError } from "#kube/watch-object.ts";
import { waitUntil } from "#sdk/cluster/watch.ts";
import { formatDuration } from "#util/duration.ts";
import { withArchiveNotice } from "../cluster/archive-notice.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { endOf } from "../cluster/run-end.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ExplainableObject } from "../explain/state.ts";
import { forEachTarget, read, resolveTargets, type Target } from "./targets.ts";
import type { CliKind, RunVerb } from "./types.ts";

export const wait: RunVerb = (request, env) =>
  inCluster(request.flags, env, async (cluster) => {
    const { timeout } = request.flags;
    const targets = await resolveTargets(request, cluster);
    const timeoutAbort = new AbortController();
    const cancel = timeout === undefined ? () => {} : env.clock.after(timeout, () => timeoutAbort.abort());
    const signal = AbortSignal.any([timeoutAbort.signal, env.interrupted]);
    return forEachTarget(targets, cluster, async (target) => {
      const { kind, name } = target;
      const object = await waitFor(target, signal, cluster).catch((error: unknown) => {
        if (signal.aborted) return undefined;
        if (!(error instanceof DeletedError)) throw error;

        const advice = `A deleted ${kind.title} has no result.`;
        throw new CliError(error.message, { exitCode: exitCodes.failed, advice });
      });
      if (object !== undefined) return void report(target, object, cluster);
      if (env.interrupted.aborted) return exitCodes.interrupted;

      const goal = "isFinished" in kind.goal ? "finish" : "become ready";
      throw new CliError(`${kind.title} ${name} did not ${goal} within ${formatDuration(timeout ?? 0)}`, {
        advice: `To see what it is waiting for, run \`${env.invokedAs} explain ${kind.word}/${name}\`.`,
        exitCode: exitCodes.timeout,
      });
    }).finally(cancel);
  });

async function waitFor(
  target: Target,
  signal: AbortSignal,
  cluster: ClusterContext,
): Promise<ExplainableObject | undefined> {
  const { kind, name } = target;
  if (kind.includes) await read(target, cluster);

  // The outcome of a large run does not depend on its jobs, which would need more requests and another permission.
  const client = withArchiveNotice(createSummaryClient(cluster.client.transport), cluster.env);
  const until = (object: ExplainableObject) => outcomeOf(kind, object) !== undefined;
  return waitUntil<ExplainableObject>(kind.resource, name, { until, signal }, { ...cluster, client });
}

/** Returns whether the object has reached its goal or has failed, or undefined while it is in progress. */
function outcomeOf({ goal }: CliKind, object: ExplainableObject): boolean | undefined {
  const { metadata, status } = object;
  if ("isFinished" in goal) return goal.isFinished(object) ? status?.phase === "Succeeded" : undefined;
  if (goal.condition === undefined) return true;

  const hasEnded = isTerminal((object as Run).status?.phase);
  if ((status?.observedGeneration ?? 0) < (metadata.generation ?? 0)) return undefined;
  if (isTrue(status?.conditions, goal.condition)) return true;
  return hasEnded || isTrue(status?.conditions, "Stalled") ? false : undefined;
}

/** @throws CliError if the object has failed */
function report({ kind, name }: Target, object: ExplainableObject, { env }: ClusterContext): void {
  const finishes = "isFinished" in kind.goal;
  const subject = `${kind.title} ${name}`;
  if (outcomeOf(kind, object)) return void env.out.write(`${subject} ${finishes ? endOf(object) : "is ready"}\n`);

  const { reason, message } =
    (finishes ? undefined : findCondition(object.status?.conditions, "Stalled")) ?? object.status ?? {};
  const cause = [reason, message?.split("\n")[0]].filter(Boolean).join(": ");
  const advice = adviceFor(reason, { ...object, kind: kind.resource.kind }, message);
  throw new CliError(`${subject} ${finishes ? endOf(object) : `is not ready: ${cause}`}`, {
    exitCode: exitCodes.failed,
    ...(advice === undefined ? {} : { advice }),
  });
}
