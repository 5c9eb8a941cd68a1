/** A working function Run that a deployment replaces with a Function. It is restored if the deployment fails. */

import type { Run, RunSpec } from "#api/kinds/run.ts";
import { group } from "#api/labels.ts";
import { atCommit } from "#api/sources/git.ts";
import type { ClientContext } from "#sdk/context.ts";
import { errorMessage } from "#util/error-message.ts";
import { deployFunctionRun, endFunctionRun } from "./function-runs.ts";
import { findFunction, findRun, removeFunction } from "./manage.ts";

/** How long a failed deployment waits until the restored function has loaded. It continues to load after that. */
const restoreWaitMs = 30_000;

export interface Predecessor {
  readonly spec: RunSpec;
  /** Whether a Run is the predecessor. */
  includes(run: Run): boolean;
  /** Waits until its calls have finished and its slot is free. */
  stop(): Promise<unknown>;
  /** Does nothing if it is still serving. The signal only ends the wait for the handler to load. */
  restore(signal: AbortSignal): Promise<unknown>;
}

export function runPredecessor(run: Run, context: ClientContext): Predecessor {
  const { name, uid, labels, annotations, ownerReferences = [] } = run.metadata;
  const setByUser = (values: Readonly<Record<string, string>> = {}) =>
    Object.fromEntries(Object.entries(values).filter(([key]) => !key.startsWith(`${group}/`)));
  return {
    spec: run.spec,
    includes: ({ metadata }) => metadata.uid === uid,
    stop: () => endFunctionRun(run, context),
    async restore(signal) {
      const [current, successor] = await Promise.all([findRun(name, context), findFunction(name, context)]);
      const isKept = current?.metadata.uid === uid ? !current.spec.termination : current?.status?.phase === "Ready";
      if (isKept || successor?.status?.deployedRevision || successor?.status?.readyReplicas) return;
      // The cluster does not admit a function Run with the name of a Function.
      if (successor !== undefined) await removeFunction(successor, context);

      const metadata = { name, labels: setByUser(labels), annotations: setByUser(annotations), ownerReferences };
      await deployFunctionRun({ metadata, spec: atCommit(run.spec, run.status?.commit) }, context, signal);
    },
  };
}

/** Restores the predecessor, and throws the error of the deployment. */
export async function restoreAfter(error: unknown, predecessor: Predecessor, { clock }: ClientContext): Promise<never> {
  const timeoutAbort = new AbortController();
  const cancel = clock.after(restoreWaitMs, () => timeoutAbort.abort());
  try {
    await predecessor.restore(timeoutAbort.signal);
  } catch (cause) {
    const message = `${errorMessage(error)}\nThe previous code could not be restored, so deploy it again: ${errorMessage(cause)}`;
    if (cause !== timeoutAbort.signal.reason) throw new Error(message, { cause: error });
  } finally {
    cancel();
  }

  throw error;
}
