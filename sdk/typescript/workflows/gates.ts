import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { createInformer } from "#kube/informer.ts";
import type { ClientContext } from "#sdk/context.ts";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";
import type { Logger } from "#system/ports.ts";

/** A step that waits for a Resume. */
export interface Gate {
  readonly run: WorkflowRun;
  readonly job: string;
  readonly step: string;
  readonly message: string;
  readonly selector: string;
}

/**
 * Reports each gate in the cluster once, when it starts waiting, until the signal is aborted.
 *
 * @param onGate its second argument is aborted when the gate stops waiting
 */
export function watchGates(
  onGate: (gate: Gate, gateClosed: AbortSignal) => void,
  deps: Omit<ClientContext, "namespace"> & { readonly logger: Logger },
  signal: AbortSignal,
): void {
  const informer = createInformer(deps.client, workflowRuns, deps);
  const announced = new Map<string, AbortController>();
  informer.onChange((old, next) => {
    const waiting = gatesOf(next);
    for (const key of gatesOf(old).keys()) if (!waiting.has(key)) announced.get(key)?.abort();
    for (const [key, gate] of waiting) {
      if (announced.has(key)) continue;

      const gateClosed = new AbortController();
      announced.set(key, gateClosed);
      onGate(gate, gateClosed.signal);
    }
  });
  informer.start(signal);
}

/** Returns the waiting gates by a unique key. */
export function gatesOf(run: WorkflowRun | undefined): Map<string, Gate> {
  const gates = new Map<string, Gate>();
  if (run === undefined) return gates;

  for (const [job, { steps = [] }] of Object.entries(run.status?.jobs ?? {})) {
    for (const step of steps.filter(({ phase }) => phase === "Suspended")) {
      const selector = gateSelector(job, step);
      gates.set(`${run.metadata.uid}/${selector}`, {
        run,
        job,
        step: step.name,
        message: step.message ?? "",
        selector,
      });
    }
  }

  return gates;
}
