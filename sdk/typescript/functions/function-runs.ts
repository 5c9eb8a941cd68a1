/** Functions that are a single Run, without a Function that manages them. */
import type { Run } from "#api/kinds/run.ts";
import type { New } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { failure, isAlreadyExists, isNotFound, isOverQuota, StatusError } from "#kube/transport.ts";
import { DeletedError, watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";
import { createRun } from "#sdk/runs/runs.ts";

/** Waits until a function accepts calls or has ended. @throws DeletedError */
async function functionReady(
  name: string,
  { client, namespace, clock, random }: ClientContext,
  signal?: AbortSignal,
): Promise<Run> {
  const until = ({ status }: Run) => status?.phase === "Ready" || isTerminal(status?.phase);
  const ref = { name, namespace };
  const run = await watchObject(runs, ref, { until, ...(signal && { signal }) }, { client, clock, random });
  if (run === undefined) throw signal?.reason;
  return run;
}

/** Whether a Run is a function. */
export const isFunction = ({ spec }: Run): boolean => spec.mode?.function !== undefined;

/** @throws StatusError 409 if a task or a session has the name that a function needs */
export function requireFunctionRun(run: Run): void {
  if (isFunction(run)) return;
  throw new StatusError(failure(409, "Conflict", `Run "${run.metadata.name}" already exists and is not a function`));
}

/**
 * Deploys a function as a single Run, and waits until it accepts calls. An existing Run with the same name finishes its
 * calls first, and no calls are served in between. The existing function is kept if the cluster would reject the new
 * one.
 *
 * @param signal ends only the wait for the new Run, because an earlier end would leave no function at all
 * @returns the Run, which is Ready, or has ended because its handler cannot be loaded
 * @throws StatusError 409 if a Run with that name exists and is not a function
 */
export async function deployFunctionRun(run: New<Run>, context: ClientContext, signal?: AbortSignal): Promise<Run> {
  const { name } = run.metadata;
  const before = await ignoreNotFound(context.client.of(runs).get({ name, namespace: context.namespace }));
  if (before !== undefined) {
    requireFunctionRun(before);
    await createRun(run, context, { dryRun: "All" }).catch((error: unknown) => {
      // The name and the quota are checked last, and deleting the old function frees both.
      if (!isAlreadyExists(error) && !isOverQuota(error)) throw error;
    });
    await endFunctionRun(before, context);
  }

  await createRun(run, context);
  return functionReady(name, context, signal);
}

/**
 * Lets a function Run finish its calls, and deletes it.
 * @throws the signal's reason, in which case the calls continue
 */
export async function endFunctionRun(
  { metadata, status }: Pick<Run, "metadata" | "status">,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<void> {
  const { name, uid } = metadata;
  const ref = { name, namespace: context.namespace };
  const kind = context.client.of(runs);
  const waitUntil = async (until: (run: Run) => boolean) => {
    await watchObject(runs, ref, { until, ...(signal && { signal }) }, context);
    signal?.throwIfAborted();
  };

  signal?.throwIfAborted();
  try {
    if (status?.phase === "Ready" || status?.phase === "Finalizing") {
      await kind.patch(ref, { metadata: { uid }, spec: { termination: { mode: "Drain" } } });
      await waitUntil((run) => run.metadata.uid !== uid || isTerminal(run.status?.phase));
    }

    await kind.delete(ref, { preconditions: { uid } });
    await waitUntil((run) => run.metadata.uid !== uid);
  } catch (error) {
    if (!(error instanceof DeletedError) && !isNotFound(error)) throw error;
  }
}
