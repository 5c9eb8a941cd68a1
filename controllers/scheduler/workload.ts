import type { Run } from "#api/kinds/run.ts";
import type { RunAffinityTerm } from "#api/kinds/run-affinity.ts";
import type { Amounts } from "#api/kubernetes/quantity.ts";
import { annotations, nodeTopology } from "#api/labels.ts";
import { objectKey } from "#api/meta.ts";
import { requiredKeys } from "#api/runs/references.ts";
import { modeOf, requestsOf } from "#api/runs/spec.ts";
import { downloadBytesOf } from "#api/workspaces/disk-space.ts";
import { parseTime } from "#util/time.ts";
import { compileSelector, type Labels, type Selector } from "./label-selector.ts";
import { estimatePackageKeys } from "./package-keys.ts";

export interface Weighted {
  readonly weight: number;
  readonly selector: Selector;
  /** Set if the term covers all Pods on the node of a matching Run. */
  readonly byNode?: true;
}

/** The affinity of a Run, compiled. Absent lists are empty. */
export interface Affinity {
  readonly required: readonly Selector[];
  readonly requiredAnti: readonly Selector[];
  readonly preferred: readonly Weighted[];
  readonly preferredAnti: readonly Weighted[];
}

/**
 * How a Run relates to the capacity that is booked on Pods (see `bookings.ts`):
 * - `first`: it chooses the Pod of its workspace, and needs capacity that is not booked
 * - `returning`: its sequence gave up its capacity, and is ahead of first Runs on the workspace's Pod
 * - `booked`: capacity is booked for it
 * - `yielding`: it has no workspace, but does not start between the Runs of a sequence
 */
export type BookingRole = "first" | "returning" | "booked" | "yielding";

/** The properties of a Run that scheduling depends on, apart from its status. */
export interface Workload {
  readonly uid: string;
  /** `namespace/name` of the Run. */
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  readonly runtime: string;
  /** The pool of Pods that can run it, as `namespace/runtime`. */
  readonly pool: string;
  readonly labels: Labels;
  readonly requests: Amounts;
  /** Whether the Run has `isolation: Pod`, and therefore needs an isolated Pod. */
  readonly isIsolated: boolean;
  /** Whether the Run is a session or a function, whose creator is waiting for it to become ready. */
  readonly interactive: boolean;
  /** The workspace that ties the Run to a Pod. It is undefined while the Run's booking role is `first`. */
  readonly workspace: string | undefined;
  /** Absent for an ordinary Run. A Run with a workspace has a booking role only in the queue. */
  readonly bookingRole?: BookingRole;
  /** Set on a first Run that has waited too long for an up-to-date Pod. */
  readonly acceptsOutdatedPod?: boolean;
  /** How long its capacity stays booked for the workspace's next Run. It is 0 outside a group. */
  readonly handoffMs: number;
  readonly priority: number;
  /** The user whose share of the pool the Run uses. Runs without a recorded submitter have an empty string. */
  readonly submitter: string;
  /**
   * An opaque name that divides the submitter's share. It is empty for the Runs that the submitter created directly.
   */
  readonly group: string;
  /** The position of the Run in a sequence of Runs. It is 0 outside a group. */
  readonly sequence: number;
  /** The creation time, in milliseconds since the epoch. */
  readonly createdAt: number;
  /** The time that decides its age in the queue. Outside a group, it is the creation time. */
  readonly queueTime: number;
  /** The order in which this scheduler first observed the Run. Creation times have a resolution of only one second. */
  readonly arrival: number;
  readonly affinity: Affinity;
  /** The sorted, unique keys of the Secrets and ConfigMaps that the Run refers to. */
  readonly references: readonly string[];
  /** Whether the Run reads from its Runtime's artifact store, or is a session that can be saved there at any time. */
  readonly usesStore: boolean;
  /** The location of the artifact store that its Pod must have, regardless of the Runtime's spec. */
  readonly store: string | undefined;
  /** The disk space for the files that are downloaded or restored before it starts. */
  readonly diskBytes?: number;
  /** Set if the Run has `install`. See `package-keys.ts`. */
  readonly packageKeys?: readonly number[];
}

const noAffinity: Affinity = { required: [], requiredAnti: [], preferred: [], preferredAnti: [] };
const noLabels: Labels = {};

/** An active Run whose requests cannot be parsed still occupies one slot. */
const oneSlot: Amounts = { runs: 1 };

/**
 * Converts a Run to a workload. Invalid requests are treated as one slot. Use `requestsOf` to detect them.
 * @param arrival see {@link Workload.arrival}
 */
export function workloadOf(run: Run, arrival: number): Workload {
  const { uid, namespace = "", name, labels, creationTimestamp } = run.metadata;
  const { source, mode, artifactInputs = [] } = run.spec;
  const diskBytes = downloadBytesOf(run);
  const { [annotations.shareGroup]: group = "", [annotations.sequence]: sequence } = run.metadata.annotations ?? {};
  const createdAt = parseTime(creationTimestamp) ?? 0;
  const queueTime = group === "" ? undefined : parseTime(run.metadata.annotations?.[annotations.queueTime]);
  const submitter = run.metadata.annotations?.[annotations.submitter] ?? "";
  const packageKeys = estimatePackageKeys(run.spec, submitter);
  return {
    uid,
    key: objectKey(namespace, name),
    namespace,
    name,
    runtime: run.spec.runtime,
    pool: objectKey(namespace, run.spec.runtime),
    labels: labels ?? noLabels,
    requests: requestsOf(run.spec) ?? oneSlot,
    isIsolated: run.spec.isolation === "Pod",
    interactive: modeOf(run.spec) !== "task",
    workspace: run.spec.workspace?.name,
    priority: run.spec.priority ?? 0,
    submitter,
    group,
    sequence: group === "" ? 0 : Number(sequence) || 0,
    ...(isYielding(run) && { bookingRole: "yielding" }),
    handoffMs: group === "" ? 0 : handoffMsOf(run),
    createdAt,
    queueTime: queueTime ?? createdAt,
    arrival,
    affinity: affinityOf(run),
    references: requiredKeys(run),
    usesStore:
      artifactInputs.length > 0 ||
      source?.upload !== undefined ||
      (mode?.session !== undefined && run.spec.workspace === undefined),
    store: mode?.task?.chunk?.store,
    ...(diskBytes > 0 && { diskBytes }),
    ...(packageKeys && { packageKeys }),
  };
}

const isYielding = ({ metadata, spec }: Run): boolean =>
  spec.workspace === undefined && metadata.annotations?.[annotations.handoffSeconds] !== undefined;

const maxHandoffSeconds = 60;

function handoffMsOf({ metadata }: Run): number {
  const seconds = Number(metadata.annotations?.[annotations.handoffSeconds]) || 0;
  return Math.min(seconds, maxHandoffSeconds) * 1000;
}

function affinityOf(run: Run): Affinity {
  const { runAffinity, runAntiAffinity } = run.spec.affinity ?? {};
  if (runAffinity === undefined && runAntiAffinity === undefined) return noAffinity;

  const terms = (list: readonly RunAffinityTerm[] | undefined) =>
    (list ?? []).map((term) => compileSelector(term.labelSelector));
  const weighted = (list: readonly { weight: number; runAffinityTerm: RunAffinityTerm }[] | undefined) =>
    (list ?? []).map(
      ({ weight, runAffinityTerm }): Weighted => ({
        weight,
        selector: compileSelector(runAffinityTerm.labelSelector),
        ...(runAffinityTerm.topologyKey === nodeTopology && { byNode: true }),
      }),
    );
  return {
    required: terms(runAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    requiredAnti: terms(runAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    preferred: weighted(runAffinity?.preferredDuringSchedulingIgnoredDuringExecution),
    preferredAnti: weighted(runAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution),
  };
}

/**
 * Orders the Runs of one share. Higher priority comes first, then the Run that is further in its sequence, then the
 * older Run.
 */
export function isBefore(a: Workload, b: Workload): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  if (a.sequence !== b.sequence) return a.sequence > b.sequence;
  if (a.queueTime !== b.queueTime) return a.queueTime < b.queueTime;
  return a.arrival < b.arrival;
}

/**
 * Whether `a` comes before `b` no matter whose turn it is, because it has a higher priority or is older in the same
 * share.
 */
export function outranks(a: Workload, b: Workload): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  return a.submitter === b.submitter && a.group === b.group && isBefore(a, b);
}

/**
 * Whether the start or end of a Run can make a Pod satisfy a waiting Run's affinity. A start can provide a matching
 * Run. An end can remove an anti-affinity conflict in either direction, and the end of a cohort's last Run lets a new
 * cohort start elsewhere.
 */
export function mayUnblock(change: "taken" | "freed", changed: Workload, waiting: Workload): boolean {
  const { required, requiredAnti } = waiting.affinity;
  if (required.some((term) => term.matches(changed.labels))) return true;
  if (change === "taken") return false;
  return (
    requiredAnti.some((term) => term.matches(changed.labels)) ||
    changed.affinity.requiredAnti.some((term) => term.matches(waiting.labels))
  );
}
