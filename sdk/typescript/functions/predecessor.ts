/** A working function that a deployment replaces with another object. It is restored if the deployment fails. */

import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { group } from "#api/labels.ts";
import { functions } from "#api/resources.ts";
import { lacksCapacity } from "#api/runs/spec.ts";
import type { ClientContext } from "#sdk/context.ts";
import { sleep } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { deployFunctionRun, endFunctionRun } from "./function-runs.ts";
import { awaitSettled, findFunction, findRun, removeFunction, removeFunctionRun, scaleFunction } from "./manage.ts";

/** How long new code waits for a slot before its predecessor is stopped. */
const slotWaitMs = 5000;
/** How long a failed deployment waits until the restored function has loaded. It continues to load after that. */
const restoreWaitMs = 30_000;

export interface Predecessor {
  readonly spec: RunSpec;
  /** Frees its slots. */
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
    stop: () => endFunctionRun(run, context),
    async restore(signal) {
      const [current, successor] = await Promise.all([findRun(name, context), findFunction(name, context)]);
      const isKept = current?.metadata.uid === uid ? !current.spec.termination : current?.status?.phase === "Ready";
      if (isKept || successor?.status?.deployedRevision || successor?.status?.readyReplicas) return;
      // The cluster does not admit a function Run with the name of a Function.
      if (successor !== undefined) await removeFunction(successor, context);
      const metadata = { name, labels: setByUser(labels), annotations: setByUser(annotations), ownerReferences };
      await deployFunctionRun({ metadata, spec: run.spec }, context, signal);
    },
  };
}

/** @param spec the spec of the deployed revision */
export function functionPredecessor(found: FunctionResource, spec: RunSpec, context: ClientContext): Predecessor {
  const { name, labels = {} } = found.metadata;
  const ref = { name, namespace: context.namespace };
  const kind = context.client.of(functions);
  const { template, ...settings } = found.spec;
  let isStopped = false;
  return {
    spec,
    stop() {
      isStopped = true;
      return scaleFunction(name, { replicas: 0 }, context);
    },
    async restore(signal) {
      if ((await findFunction(name, context)) !== undefined) {
        return (
          isStopped && awaitSettled(await kind.patch(ref, { spec: { replicas: 1, ...settings } }), context, { signal })
        );
      }
      await removeFunctionRun(name, context);
      const created = { metadata: { ...ref, labels }, spec: { ...settings, template: { ...template, spec } } };
      return awaitSettled(await kind.create(created), context, { signal });
    },
  };
}

/** Waits for new code to load. If its Runs find no slot on the predecessor's Runtime, the predecessor is stopped. */
export async function loadBeside<T>(
  predecessor: Predecessor,
  loading: Promise<T>,
  listRuns: () => Promise<readonly Run[]>,
  { clock }: ClientContext,
): Promise<T> {
  const abortController = new AbortController();
  const isBlocked = ({ spec, status }: Run) =>
    spec.runtime === predecessor.spec.runtime && lacksCapacity(status?.reason);
  async function freeSlot(): Promise<unknown> {
    for (;;) {
      await sleep(clock, slotWaitMs, abortController.signal);
      if (abortController.signal.aborted) return;
      if ((await listRuns()).some(isBlocked)) return predecessor.stop();
    }
  }
  // The code can load without this help, so an error here must not end the wait.
  const freeing = freeSlot().catch(() => {});
  return loading.finally(() => {
    abortController.abort();
    return freeing;
  });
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
