import type { Amounts } from "#api/quantity.ts";
import type { PodView } from "./pod-view.ts";
import { isBefore, type Workload } from "./workload.ts";

/** A Pod's capacity and the Runs that are charged to it. Only the ledger modifies it. */
export interface Slot {
  /** `namespace/uid` of the Pod. */
  readonly key: string;
  /** Absent while the Pod is known only from Runs, because it was deleted or has not been observed yet. */
  view: PodView | undefined;
  /** Sum of the requests of `runs`. */
  readonly used: Map<string, number>;
  /** Active and reserved Runs by UID. */
  readonly runs: Map<string, Workload>;
  /** How many of `runs` need the Pod exclusively. */
  exclusive: number;
  /** The waiting Run for which the Pod is reserved. Runs that are behind it in the queue cannot use the Pod. */
  heldFor: Workload | undefined;
  /** The Pod failed to claim a Run in time and has claimed none since. It is chosen only if no other Pod fits. */
  unresponsive: boolean;
  /** Set on an isolated Pod that has claimed its Run. Its agent would hand back any other Run. */
  spent?: true;
  /** The position in the pool's load index, or -1 if the Pod is not indexed. */
  bucket: number;
}

export function emptySlot(key: string): Slot {
  return {
    key,
    view: undefined,
    used: new Map(),
    runs: new Map(),
    exclusive: 0,
    heldFor: undefined,
    unresponsive: false,
    bucket: -1,
  };
}

/** Whether the Pod could hold the Run if it were empty. */
export function couldFit(slot: Slot, requests: Amounts): boolean {
  const capacity = slot.view?.capacity ?? {};
  for (const name in requests) if ((requests[name] ?? 0) > (capacity[name] ?? 0)) return false;
  return true;
}

/**
 * Whether the Pod has enough free capacity for the Run now. This checks every resource, and that a Run with `isolation:
 * Pod` is alone.
 */
export function fits(slot: Slot, run: Workload): boolean {
  const capacity = slot.view?.capacity;
  if (capacity === undefined || slot.exclusive > 0 || (run.exclusive && slot.runs.size > 0)) return false;
  const { requests } = run;
  for (const name in requests) {
    const amount = requests[name] ?? 0;
    if (amount > 0 && (slot.used.get(name) ?? 0) + amount > (capacity[name] ?? 0)) return false;
  }
  return true;
}

/** Whether the Pod has enough free capacity for the Run and is not reserved for an earlier Run. */
export function canUse(slot: Slot, run: Workload): boolean {
  const { heldFor } = slot;
  return fits(slot, run) && (heldFor === undefined || heldFor.uid === run.uid || isBefore(run, heldFor));
}

/**
 * Returns the largest used share of any resource, from 0 to 1, or above 1 if the Pod is overcommitted. With `extra`, includes
 * that Run.
 */
export function load(slot: Slot, extra?: Workload): number {
  const capacity = slot.view?.capacity ?? {};
  if (slot.exclusive > 0 || extra?.exclusive) return 1;
  let most = 0;
  for (const name in capacity) {
    const have = capacity[name] ?? 0;
    const used = (slot.used.get(name) ?? 0) + (extra?.requests[name] ?? 0);
    const share = have > 0 ? used / have : used > 0 ? 1 : 0;
    if (share > most) most = share;
  }
  return most;
}
