/**
 * Manages the Pods of Runs with `isolation: Pod`. Each Pod has a dedicated ReplicaSet and is deleted with it. A shared
 * ReplicaSet would choose which Pod to delete, and would pick a starting Pod instead of the used one.
 */
import { annotations, labels } from "#api/labels.ts";
import { dedicatedPaths, podContainers, podPaths, podVolumes } from "#api/pod-layout.ts";
import { parseTime } from "#api/time.ts";
import { hasEnded, isDeleting, isReady } from "#controllers/pods.ts";
import {
  type Container,
  conditionOf,
  type Pod,
  type PodTemplateSpec,
  type ReplicaSet,
  type VolumeMount,
} from "#kube/builtin.ts";
import type { Plan, PoolChange, PoolPod } from "./observe.ts";

/** How long a finished Pod is kept for log readers and for an assignment in flight, in milliseconds. */
const lingerMs = 30_000;
/**
 * An agent never becomes ready again after its Run. A Pod that is unready for this long is therefore removed, even if the
 * controller never observed the Run.
 */
const unreadyMs = 120_000;

export interface SeenIsolated {
  /** The desired number of unused Pods, which is the warm Pods plus one for each waiting Run. */
  readonly wanted: number;
  readonly max: number;
  /** Whether a running Run was observed on the Pod. */
  readonly wasUsed: (pod: Pod) => boolean;
  readonly sets: readonly {
    readonly set: ReplicaSet;
    readonly isCurrent: boolean;
    readonly pods: readonly PoolPod[];
  }[];
}

/**
 * Determines the changes that the isolated Pods need.
 *
 * - S1: A Pod that has a Run is kept, whatever else changes.
 * - S2: If there are too few unused Pods and the maximum allows it, create more.
 * - S3: Drain a Pod that is used, outdated, unready for too long, or surplus. Remove such a ReplicaSet if it has no Pod.
 * - S4: Remove a Pod that has drained for long enough.
 */
export function observeIsolated({ wanted, max, wasUsed, sets }: SeenIsolated, now: number): Plan {
  const changes: PoolChange[] = [];
  const deadlines: number[] = [];
  const isOver = (since: number | undefined, ms: number) => {
    if (since !== undefined && now < since + ms) deadlines.push(since + ms - now);
    return since !== undefined && now >= since + ms;
  };
  const idle = sets
    .filter(({ pods }) => pods.every(({ activeRuns }) => activeRuns === 0))
    .map((one) => ({ ...one, pod: one.pods.find(({ pod }) => !isDeleting(pod) && !hasEnded(pod))?.pod }))
    .sort((a, b) => warmth(b.pod) - warmth(a.pod));
  let missing = Math.min(wanted, max - (sets.length - idle.length));
  for (const { set, pod, isCurrent } of idle) {
    const drainingSince = parseTime(pod?.metadata.annotations?.[annotations.draining]);
    if (drainingSince !== undefined) {
      if (isOver(drainingSince, lingerMs)) changes.push({ kind: "remove", set });
      continue;
    }
    const isFresh = isCurrent && (pod === undefined || !(wasUsed(pod) || isOver(unreadySince(pod), unreadyMs)));
    if (isFresh && missing > 0) missing--;
    else changes.push(pod === undefined ? { kind: "remove", set } : { kind: "drain", pod });
  }
  for (; missing > 0; missing--) changes.push({ kind: "create", replicas: 1 });
  return { changes, nextDeadlineMs: deadlines.length === 0 ? undefined : Math.min(...deadlines) };
}

const warmth = (pod: Pod | undefined) => (pod === undefined ? 0 : isReady(pod) ? 2 : 1);

/** The time counts from the start of the Pod's containers, so it excludes pulling the image. */
function unreadySince(pod: Pod): number | undefined {
  const { conditions, containerStatuses } = pod.status ?? {};
  const started = parseTime(containerStatuses?.[0]?.state?.running?.startedAt);
  if (isReady(pod) || started === undefined) return undefined;
  return Math.max(started, parseTime(conditionOf(conditions, "Ready")?.lastTransitionTime ?? undefined) ?? 0);
}

const stateDirectory = "/agent-state";

const withMovedVolume = ({ volumeMounts = [] }: Container): VolumeMount[] =>
  volumeMounts.map((one) => (one.name === podVolumes.workspace ? { ...one, mountPath: dedicatedPaths.volume } : one));

/**
 * Returns the pool's template without the parts that Pods or their programs would share: a workspace volume that outlives them,
 * and the artifact port. `/workspace` becomes a directory for the user, and the only Run has no neighbours to protect.
 */
export function isolatedTemplate({ metadata, spec }: PodTemplateSpec, mountHome = false): PodTemplateSpec {
  const initContainers = (spec.initContainers ?? []).map((one) =>
    one.name !== podContainers.agent
      ? one
      : {
          ...one,
          args: [
            ...(one.args ?? []).filter((arg) => !/^--(artifact-port|workspace-root)=/.test(arg)),
            `--workspace-root=${dedicatedPaths.volume}`,
            `--one-run=${stateDirectory}/run`,
          ],
          // The agent's postStart hook creates this directory before the kubelet mounts it.
          env: [
            ...(one.env ?? []),
            { name: "KRUNTIMES_USER_WORKSPACE", value: `${dedicatedPaths.volume}/${dedicatedPaths.userWorkspace}` },
          ],
          volumeMounts: [...withMovedVolume(one), { name: podVolumes.agentState, mountPath: stateDirectory }],
        },
  );
  const volumes = (spec.volumes ?? []).map((one) =>
    one.name === podVolumes.workspace && !("emptyDir" in one || "ephemeral" in one)
      ? { name: one.name, emptyDir: {} }
      : one,
  );
  const workspace = {
    name: podVolumes.workspace,
    mountPath: podPaths.workspace,
    subPath: dedicatedPaths.userWorkspace,
  };
  const home = { name: podVolumes.workspace, mountPath: "/home", subPath: "home" };
  const containers = spec.containers.map((one) =>
    one.name === podContainers.runtime
      ? {
          ...one,
          ...(one.args && { args: one.args.filter((arg) => !/^--(confinement|workspace-root|storage)=/.test(arg)) }),
          volumeMounts: [...withMovedVolume(one), workspace, ...(mountHome ? [home] : [])],
        }
      : one,
  );
  const { [labels.confinement]: _mode, ...otherLabels } = metadata?.labels ?? {};
  return {
    metadata: { ...metadata, labels: { ...otherLabels, [labels.isolation]: "Pod" } },
    spec: { ...spec, initContainers, containers, volumes: [...volumes, { name: podVolumes.agentState, emptyDir: {} }] },
  };
}
