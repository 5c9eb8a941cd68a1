import { isReservedVolume } from "#api/runtimes/pod-layout.ts";
import type { Reason } from "#api/status/reasons.ts";
import type { Container, EnvVar, Pod, Volume } from "#kube/builtin.ts";
import { rebase } from "#util/paths.ts";
import type { NodeLayout } from "./layout.ts";
import type { MountedReference } from "./pod-references.ts";

/** A process that represents a container. */
export interface ContainerPlan {
  readonly name: string;
  /** Arguments of `kruntimes`: component and flags, with paths of the Pod mapped to directories of this machine. */
  readonly args: readonly string[];
  /** Variables that the Pod declares for it. */
  readonly env: Readonly<Record<string, string>>;
}

export interface PodPlan {
  readonly containers: readonly ContainerPlan[];
  /** Directories that must exist before the start. */
  readonly directories: readonly string[];
  /** Directories whose contents are kept in sync with their objects. */
  readonly references: readonly MountedReference[];
}

/** A Pod that cannot run here; the reason is shown as the waiting reason of its containers. */
export interface PlanFailure {
  readonly reason: Reason;
  readonly message: string;
}

/**
 * Only the containers of these components are run. Any other container needs an image, and a local cluster has no
 * images.
 */
const components = new Set(["agent", "executor"]);

/** Longest path of a unix socket on Linux, without the closing zero (unix(7)). */
const maxSocketPath = 107;

/**
 * Plans the processes of a Pod: the agent (a sidecar) and the executor (the container `runtime`). They start from this
 * installation instead of their images, and each mount path is replaced by a local directory. Other init containers
 * only prepare images, so they are skipped.
 *
 * @param claims the names of the PersistentVolumeClaims in the Pod's namespace
 */
export function planPod(pod: Pod, layout: NodeLayout, claims: ReadonlySet<string>): PodPlan | PlanFailure {
  const volumes = new Map<string, string>();
  const references: MountedReference[] = [];
  for (const volume of pod.spec.volumes ?? []) {
    const reference = referenceVolume(pod, volume, layout);
    if (reference !== undefined) {
      references.push(reference);
      volumes.set(volume.name, reference.directory);
      continue;
    }

    const directory = volumeDirectory(pod, volume, layout, claims);
    if (typeof directory !== "string") return directory;

    volumes.set(volume.name, directory);
  }

  const sidecars = (pod.spec.initContainers ?? []).filter((one) => one.restartPolicy === "Always");
  const containers: ContainerPlan[] = [];
  for (const container of [...sidecars, ...pod.spec.containers]) {
    const plan = planContainer(pod, container, volumes, layout);
    if ("reason" in plan) return plan;

    containers.push(plan);
  }

  return { containers, directories: [...new Set(volumes.values())], references };
}

/**
 * Plans a Secret or ConfigMap volume for the agent. A volume from the user's template would have to appear at a path on
 * the machine.
 */
function referenceVolume(pod: Pod, volume: Volume, layout: NodeLayout): MountedReference | undefined {
  if (!isReservedVolume(volume.name)) return undefined;

  const [kind, name] = volume.secret
    ? (["Secret", volume.secret.secretName] as const)
    : (["ConfigMap", volume.configMap?.name] as const);
  if (name === undefined) return undefined;
  return { kind, name, directory: layout.podReference(pod.metadata.uid, kind, name) };
}

function volumeDirectory(
  pod: Pod,
  volume: Volume,
  layout: NodeLayout,
  claims: ReadonlySet<string>,
): string | PlanFailure {
  if (volume.persistentVolumeClaim !== undefined) {
    const { claimName } = volume.persistentVolumeClaim;
    if (claims.has(claimName)) return layout.claim(pod.metadata.namespace ?? "default", claimName);
    return { reason: "ClaimNotFound", message: `persistentvolumeclaim "${claimName}" not found; create it` };
  }

  // A token is not needed here, because the agent gets the local API server's token.
  if (volume.emptyDir !== undefined || volume.projected !== undefined) {
    return layout.podVolume(pod.metadata.uid, volume.name);
  }

  const source = Object.keys(volume).find((key) => key !== "name") ?? "none";
  return {
    reason: "UnsupportedVolume",
    message: `volume "${volume.name}": the local cluster does not support ${source}; use emptyDir or persistentVolumeClaim, or a Kubernetes cluster`,
  };
}

function planContainer(
  pod: Pod,
  container: Container,
  volumes: ReadonlyMap<string, string>,
  layout: NodeLayout,
): ContainerPlan | PlanFailure {
  // Stored data: the Pod templates of 0.6.0 have a flag that the current agent does not know.
  const args = (container.args ?? []).filter((arg) => !arg.startsWith("--artifact-port="));
  if (!components.has(args[0] ?? "")) {
    return {
      reason: "UnsupportedContainer",
      message: `container "${container.name}": the local cluster cannot run images; only the runtime container is available`,
    };
  }

  const mounts = (container.volumeMounts ?? [])
    .map(({ mountPath, name, subPath }) => {
      const directory = volumes.get(name);
      return directory && { mountPath, directory: subPath === undefined ? directory : `${directory}/${subPath}` };
    })
    .filter((mount) => mount !== undefined && mount !== "")
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  const mapped = (value: string) => {
    for (const { mountPath, directory } of mounts) {
      const local = rebase(value, { from: mountPath, to: directory });
      if (local !== undefined) return local;
    }

    return directoryAbove(mounts, value) ?? value;
  };

  const result = args.map((arg) => {
    // Keep it outside the Pod's volumes, which its programs can read.
    if (arg.startsWith("--service-port=")) return `--service-socket=${layout.serviceSocket(pod.metadata.uid)}`;

    const flag = /^(--[a-z-]+=)(.*)$/s.exec(arg);
    return flag === null ? mapped(arg) : `${flag[1]}${mapped(flag[2] ?? "")}`;
  });
  const sockets = result.map((arg) => /^--(?:service-)?socket=(.*)$/.exec(arg)?.[1]);
  const socket = sockets.find((path) => path !== undefined && Buffer.byteLength(path) > maxSocketPath);
  if (socket !== undefined) {
    return {
      reason: "UnsupportedVolume",
      message: `the path of the state directory is too long for a Unix socket (${socket}); choose a shorter path`,
    };
  }

  const env: Record<string, string> = {};
  for (const variable of container.env ?? []) {
    const value = variableValue(pod, variable);
    if (value === undefined) {
      return {
        reason: "UnsupportedVariable",
        message: `container "${container.name}", variable ${variable.name}: the local cluster supports only value and fieldRef`,
      };
    }

    env[variable.name] = mapped(value);
  }

  return { name: container.name, args: result, env };
}

/**
 * Maps a parent path of volume mounts to the local directory that contains those volumes under the same names, if there
 * is one.
 */
function directoryAbove(
  mounts: readonly { readonly mountPath: string; readonly directory: string }[],
  path: string,
): string | undefined {
  const below = mounts.find(({ mountPath }) => mountPath.startsWith(`${path}/`));
  const rest = below?.mountPath.slice(path.length);
  if (below === undefined || rest === undefined || !below.directory.endsWith(rest)) return undefined;
  return below.directory.slice(0, -rest.length);
}

/** Implements the subset of the downward API that the kruntimes templates use. */
function variableValue(pod: Pod, variable: EnvVar): string | undefined {
  if (variable.valueFrom === undefined) return variable.value ?? "";

  const { fieldPath } = (variable.valueFrom.fieldRef ?? {}) as { fieldPath?: string };
  switch (fieldPath) {
    case "metadata.name":
      return pod.metadata.name;
    case "metadata.namespace":
      return pod.metadata.namespace ?? "default";
    case "metadata.uid":
      return pod.metadata.uid;
    case "spec.nodeName":
      return pod.spec.nodeName ?? "";
    case "status.podIP":
      return "127.0.0.1";
    default:
      return undefined;
  }
}
