/** What front ends do with Runs. */

import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { Unnamed } from "#api/meta.ts";
import { runs, runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import type { CreateOptions } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { type WatchObjectOptions, watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";

/** Whether a Run has ended, however it did. */
export const hasEnded = ({ status }: Run): boolean => isTerminal(status?.phase);

/** @throws StatusError 404 about the Runtime when there is none of that name: what needs it would only wait for it */
export async function requireRuntime(name: string, { client, namespace }: Pick<ClientContext, "client" | "namespace">) {
  try {
    await client.of(runtimes).get({ name, namespace });
  } catch (error) {
    // Who may not look at Runtimes may still use them.
    if (isNotFound(error)) throw error;
  }
}

/** Resolves when a Runtime has a ready Pod or wants none, or the signal is aborted. */
export async function waitForRuntime(name: string, place: ClientContext, signal: AbortSignal): Promise<void> {
  const until = ({ spec, status }: Runtime) => spec.replicas === 0 || (status?.readyReplicas ?? 0) > 0;
  await watchObject(runtimes, { name, namespace: place.namespace }, { until, signal }, place);
}

/**
 * Waits for the end of a Run, whatever it is.
 *
 * @returns undefined when the signal was aborted before
 * @throws DeletedError when it is deleted
 */
export function waitForRun(
  name: string,
  options: Omit<WatchObjectOptions<Run>, "until">,
  place: ClientContext,
): Promise<Run | undefined> {
  return watchObject(runs, { name, namespace: place.namespace }, { ...options, until: hasEnded }, place);
}

/**
 * Creates a Run in the namespace of the place. A field that the API does not know is an error.
 *
 * @throws StatusError 404 about the Runtime when there is none of that name: the Run would only wait for it
 */
export async function createRun(
  run: Unnamed<Run>,
  place: Pick<ClientContext, "client" | "namespace">,
  { dryRun }: Pick<CreateOptions, "dryRun"> = {},
): Promise<Run> {
  await requireRuntime(run.spec.runtime, place);
  const { client, namespace } = place;
  const metadata = { ...run.metadata, namespace };
  return client.of(runs).create({ ...run, metadata }, { fieldValidation: "Strict", dryRun });
}

/**
 * Asks a Run to end.
 *
 * @param message why, for people
 * @returns the Run; one that had ended is left as it is
 */
export async function cancelRun(
  name: string,
  message: string | undefined,
  { client, namespace }: Pick<ClientContext, "client" | "namespace">,
): Promise<Run> {
  const ref = { name, namespace };
  const run = await client.of(runs).get(ref);
  if (hasEnded(run)) return run;
  const termination = { mode: "Immediate", ...(message === undefined ? {} : { message }) };
  return client.of(runs).patch(ref, { spec: { termination } });
}

/** Asks a session or function to end after what it has accepted. @returns the Run; one that ends already is left as it is */
export async function drainRun(
  name: string,
  { client, namespace }: Pick<ClientContext, "client" | "namespace">,
): Promise<Run> {
  const run = await client.of(runs).get({ name, namespace });
  if (hasEnded(run) || run.spec.termination !== undefined) return run;
  return client.of(runs).patch({ name, namespace }, { spec: { termination: { mode: "Drain" } } });
}
