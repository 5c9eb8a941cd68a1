/** Estimates how many Pods a pool needs, by packing its waiting Runs into the free capacity as the scheduler would. */
import type { Amounts } from "#api/quantity.ts";
import type { Workload } from "#controllers/scheduler/workload.ts";

/** The properties of a Run that determine which Pods can accept it. */
export type Request = Pick<Workload, "requests" | "labels" | "affinity">;

const noAffinity = { required: [], requiredAnti: [], preferred: [], preferredAnti: [] };

/** Returns a request that has no labels and no affinity. */
export const plainRequest = (requests: Amounts): Request => ({ requests, labels: {}, affinity: noAffinity });

/** Whether the requests fit into the capacity that remains after `used`. */
export function fitsInto(capacity: Amounts, requests: Amounts, used: Amounts = {}): boolean {
  return Object.entries(requests).every(
    ([name, amount]) => amount === 0 || (used[name] ?? 0) + amount <= (capacity[name] ?? 0),
  );
}

interface Bin {
  readonly runs: Request[];
  readonly used: Record<string, number>;
}

function add({ runs, used }: Bin, run: Request): void {
  runs.push(run);
  for (const [name, amount] of Object.entries(run.requests)) used[name] = (used[name] ?? 0) + amount;
}

const repels = (run: Request, other: Request) => run.affinity.requiredAnti.some((term) => term.matches(other.labels));

/**
 * Assigns each waiting Run to the first Pod that accepts it, and adds Pods up to `maxPods` if none does. A Run that an empty Pod
 * would also reject adds no Pod.
 *
 * @param pods the Runs on each existing Pod, in the order in which the Pods should be filled
 * @returns the number of Runs on each Pod afterwards, followed by the number on each added Pod
 */
export function pack(
  pods: readonly (readonly Request[])[],
  waiting: Iterable<Request>,
  capacity: Amounts,
  maxPods: number,
): number[] {
  const bins = pods.map((runs) => {
    const bin: Bin = { runs: [], used: {} };
    for (const run of runs) add(bin, run);
    return bin;
  });
  let occupied = bins.filter(({ runs }) => runs.length > 0).length;
  /** For each size of request, the first Pod that may still have capacity. Pods only get fuller, so the search resumes there. */
  const firstFree = new Map<string, number>();

  for (const run of waiting) {
    if (occupied >= maxPods) break;
    if (!fitsInto(capacity, run.requests)) continue;
    const hasCapacity = (bin: Bin | undefined) => bin === undefined || fitsInto(capacity, run.requests, bin.used);
    const size = JSON.stringify(run.requests);
    let first = firstFree.get(size) ?? 0;
    while (!hasCapacity(bins[first])) first++;
    firstFree.set(size, first);

    // If no Run matches a required term yet and this Run matches it, this Run can start the group on any Pod.
    const terms = run.affinity.required.filter(
      (term) => !term.matches(run.labels) || bins.some(({ runs }) => runs.some(({ labels }) => term.matches(labels))),
    );
    const accepts = (bin: Bin) =>
      hasCapacity(bin) &&
      terms.every((term) => bin.runs.some(({ labels }) => term.matches(labels))) &&
      !bin.runs.some((other) => repels(run, other) || repels(other, run));
    let bin = bins.slice(first).find(accepts);
    if (bin === undefined && terms.length === 0 && bins.length < maxPods) {
      bin = { runs: [], used: {} };
      bins.push(bin);
    }
    if (bin === undefined) continue;
    if (bin.runs.length === 0) occupied++;
    add(bin, run);
  }
  return bins.map(({ runs }) => runs.length);
}
