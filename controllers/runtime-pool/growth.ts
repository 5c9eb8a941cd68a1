/**
 * Limits how fast a pool grows, so that it starts no Pod for work that ends before the Pod is ready.
 *
 * While work is waiting, the pool adds four Pods for each full second that most of its current Runs have lasted, and
 * all Pods that it needs after five seconds. A long queue of shorter Runs gets the Pods that would finish it in 15
 * seconds, and at least one Pod for each minute that it has waited.
 *
 * Pods that share one machine add no cores. While all of their Runs use the CPU, the pool needs only a slot per core.
 */
import { isReady } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";

const secondMs = 1000;
const minuteMs = 60_000;

const podsPerSecond = 4;

/** A Run that has lasted about as long as the start of a Pod is worth a new Pod. */
const longRunMs = 5000;

/** A Pod takes CPU time from the other Pods while it starts, so it must have work for much longer than that. */
const queueTargetMs = 15_000;

/** No event reports that Runs have become older. A pass examines every Pod, so a large pool waits 1 ms for each. */
const minPollMs = 250;

/** Two observations of a program show whether it is waiting. */
const activityPollMs = 100;

/** What the processes of a Run are doing. */
export type RunActivity = "Computing" | "Waiting" | "NoProgram";

/** The machine that all Pods of a pool run on. */
export interface Machine {
  readonly cores: number;
  readonly slotsPerPod: number;
  activityOf(runUid: string): RunActivity;
}

/** The work that has not fitted on the pool's Pods since some time. */
export interface Queue {
  readonly since: number;
  /** The size of the pool at that time. */
  readonly replicas: number;
}

/** When a Run started, and when its job started if the Run is a later step. */
export interface Start {
  readonly run: number | undefined;
  readonly job: number | undefined;
  /** The Run's UID, unless it is a session or a function, or is waiting for its next attempt. */
  readonly task?: string | undefined;
}

export interface ObservedGrowth {
  readonly queue: Queue;
  /** The number of Pods that the waiting work would fill. */
  readonly waitingPods: number;
  readonly pods: readonly { readonly pod: Pod; readonly starts?: readonly Start[] }[];
  /** The number of Runs on each Pod, including the waiting Runs that it is about to get. */
  readonly runCounts: readonly number[];
  readonly machine?: Machine | undefined;
}

/** Returns the number of Pods to which the waiting work can grow the pool now. */
export function limitGrowth(observed: ObservedGrowth, time: ReconcileTimer): number {
  const measuredMs = estimateRunMs(observed, time.now);
  const limit = limitByDuration(observed, measuredMs, time);
  const { machine, pods } = observed;
  if (machine === undefined || measuredMs === undefined) return limit;

  // Observing the machine costs CPU time, so it begins only just before the pool would grow.
  const mayGrow = limit > pods.length || measuredMs >= secondMs / 2;
  return mayGrow ? Math.min(limit, limitByCores(observed, machine, time)) : limit;
}

function limitByCores({ pods, runCounts }: ObservedGrowth, machine: Machine, time: ReconcileTimer): number {
  // Work that does not fit into a free slot needs memory, disk space or a Pod without some other Run.
  if (runCounts.some((count) => count < machine.slotsPerPod)) return Number.POSITIVE_INFINITY;

  const starts = pods.flatMap(({ starts = [] }) => starts);
  const usesCpu = (start: Start) => {
    const activity = start.task === undefined ? "Waiting" : machine.activityOf(start.task);
    // Before and after its program, a Run usually needs the CPU too. If that takes long, it is waiting for a transfer.
    return activity === "NoProgram" ? ageOf(start, time.now) < longRunMs : activity === "Computing";
  };

  if (!starts.every(usesCpu)) return Number.POSITIVE_INFINITY;

  time.wakeAt(time.now + activityPollMs);

  // The waiting work may be brief, or may be what the running programs need in order to finish.
  const oldRuns = starts.filter((start) => ageOf(start, time.now) >= minuteMs);
  const isStalled = oldRuns.length >= runCounts.reduce((sum, count) => sum + count, 0);
  return Math.max(Math.ceil(machine.cores / machine.slotsPerPod), pods.length + Number(isStalled));
}

function limitByDuration(observed: ObservedGrowth, measuredMs: number | undefined, time: ReconcileTimer): number {
  const { queue, waitingPods } = observed;
  const runMs = measuredMs ?? secondMs;
  if (runMs >= longRunMs) return Number.POSITIVE_INFINITY;

  if (measuredMs !== undefined) time.wakeAt(time.now + Math.max(minPollMs, observed.pods.length));

  // Some of the waiting work may never fit on the existing Pods, however short their Runs are.
  const minutes = Math.floor((time.now - queue.since) / minuteMs);
  time.wakeAt(queue.since + (minutes + 1) * minuteMs);

  const added = Math.max(podsPerSecond * Math.floor(runMs / secondMs), minutes);
  return Math.max(Math.max(1, queue.replicas) + added, Math.ceil((waitingPods * runMs) / queueTargetMs));
}

/** Returns the time that most Runs on the ready Pods have lasted, or undefined if there are no such Runs. */
function estimateRunMs({ pods, runCounts }: ObservedGrowth, now: number): number | undefined {
  const readyPods = pods.filter(({ pod }) => isReady(pod));
  const count = pods.reduce((sum, { pod }, index) => sum + (isReady(pod) ? (runCounts[index] ?? 0) : 0), 0);
  if (count === 0) return undefined;

  // Runs that have yet to start count too. Otherwise, one session would make all Runs look long.
  const ages = readyPods.flatMap(({ starts = [] }) => starts).map((start) => ageOf(start, now));
  return ages.sort((a, b) => b - a)[Math.floor(count / 2)] ?? 0;
}

function ageOf(start: Start, now: number): number {
  const { run = now, job = now } = start;
  // If a node's clock is far ahead, the age of its Runs is unknown. They must not keep the pool small.
  if (run - now > longRunMs) return longRunMs;

  // A job of many short steps may only be waiting for the API server, so it counts as no more than a second.
  return Math.max(0, now - run, Math.min(secondMs, now - job));
}
