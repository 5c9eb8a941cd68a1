/**
 * When a function's only working version gives its slot to new code. The controller decides this for the replicas of a
 * Function, and the client decides it for a function Run.
 */
import { formatDuration, parseDuration } from "#util/duration.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import type { Run, RunSpec } from "../kinds/run.ts";
import type { Runtime } from "../kinds/runtime.ts";
import type { Amounts } from "../kubernetes/quantity.ts";
import { labels } from "../labels.ts";
import { defaultInstallMs, lacksCapacity, requestsOf } from "../runs/spec.ts";
import { capacityOf } from "../runtimes/spec.ts";
import { acceptsCalls, controllingFunction } from "./replicas.ts";

/** How long new code waits for a free slot before the old code gives up its slot. */
export const slotWaitMs = 5000;

/** The time for fetching the source and importing the handler, beyond the limit of the installation. */
const importMs = 60_000;

export const waitsForSlot = ({ status }: Run): boolean => status?.phase === "Pending" && lacksCapacity(status.reason);

/** Returns what is left of a Pod's capacity beside some Runs. */
export function freeCapacity(capacity: Amounts, runs: readonly Run[]): Amounts {
  const used = (name: string): number => runs.reduce((sum, { spec }) => sum + (requestsOf(spec)?.[name] ?? 0), 0);
  return Object.fromEntries(Object.entries(capacity).map(([name, amount]) => [name, amount - used(name)]));
}

/**
 * Whether new code can use the slot of old code.
 *
 * @param available the capacity of the old code's Pod without the old code, if it is known
 */
export function fitsInSlotOf(spec: RunSpec, old: RunSpec, available: Amounts = {}): boolean {
  const placement = (spec: RunSpec): unknown[] => [
    spec.runtime,
    isIsolated(spec),
    spec.affinity?.runAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
    spec.affinity?.runAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
  ];
  return jsonEqual(placement(spec), placement(old)) && isSmallEnough(spec, old, available);
}

/** The old code's requests count too, because its Pod can be larger than the template. */
function isSmallEnough(spec: RunSpec, old: RunSpec, available: Amounts): boolean {
  const freed = requestsOf(old) ?? {};
  return Object.entries(requestsOf(spec) ?? {}).every(
    ([name, amount]) => amount <= Math.max(freed[name] ?? 0, available[name] ?? 0),
  );
}

/**
 * Whether a waiting Run can get a slot only from the old code of its function. No other Run may take that slot first,
 * or keep it when the old code needs it back.
 *
 * @param others the Runs of the Runtime that do not belong to that function
 */
export function staysFull(runtime: Runtime | undefined, waiting: Run, old: RunSpec, others: readonly Run[]): boolean {
  const { readyReplicas = 0, desiredReplicas = 0 } = runtime?.status ?? {};
  if (readyReplicas < desiredReplicas) return false;

  const neighbours = others.filter(({ spec }) => isIsolated(spec) === isIsolated(waiting.spec));
  const capacity = runtime && capacityOf(runtime.spec);
  const competes = (run: Run): boolean => {
    // A Run that is too large for the slot still counts if it fits the Pod, which the scheduler can reserve for it.
    if (capacity !== undefined && !isSmallEnough(run.spec, old, capacity)) return false;
    if (isAhead(run, waiting)) return true;

    const precedesOldCode = priorityOf(run.spec) >= priorityOf(old);
    return precedesOldCode && keepsSlot(run) && !neighbours.some((other) => replaces(run, other));
  };

  return !neighbours.some((run) => willFreeSlot(run) || (waitsForSlot(run) && competes(run)));
}

const isIsolated = ({ isolation }: RunSpec): boolean => isolation === "Pod";
const priorityOf = ({ priority = 0 }: RunSpec): number => priority;
const keepsSlot = ({ spec: { mode } }: Run): boolean => mode?.function !== undefined || mode?.session !== undefined;

/** Approximates the scheduler's order. The name breaks ties, so that two deployments never wait for each other. */
function isAhead(a: Run, b: Run): boolean {
  const createdAt = ({ metadata }: Run): number => parseTime(metadata.creationTimestamp) ?? 0;
  const lead = priorityOf(a.spec) - priorityOf(b.spec) || createdAt(b) - createdAt(a);
  return lead === 0 ? a.metadata.name < b.metadata.name : lead > 0;
}

/** Whether a Run is new code for a serving Run. Such a Run frees a slot when it has loaded or failed. */
function replaces(run: Run, old: Run): boolean {
  if (!acceptsCalls(old)) return false;

  const name = controllingFunction(old)?.name ?? old.metadata.name;
  const revisionOf = ({ metadata }: Run) => metadata.labels?.[labels.functionRevision];
  return controllingFunction(run)?.name === name && revisionOf(run) !== revisionOf(old);
}

/** Tasks end and free their slots. Functions and sessions, which become Ready, do not. */
const willFreeSlot = ({ status }: Run): boolean =>
  status?.phase === "Scheduled" || status?.phase === "Running" || status?.phase === "Finalizing";

/** Returns how long new code can take to load while the old code waits to get its slot back. */
export const loadLimitMs = ({ mode }: RunSpec): number =>
  (parseDuration(mode?.function?.installTimeout) ?? defaultInstallMs) + importMs;

export const loadLimitMessage = (spec: RunSpec): string =>
  `the code did not load within ${formatDuration(loadLimitMs(spec))}, and the previous code needs its slot back. To allow more time, increase mode.function.installTimeout, or add capacity to Runtime ${spec.runtime}.`;
