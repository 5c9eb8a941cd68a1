/** The names and paths that kruntimes adds to every Runtime Pod. Templates must not use them for anything else. */
import { mayOverlap } from "#util/paths.ts";

/** Containers of a Runtime Pod. */
export const podContainers = {
  /** The user's image, first in the template. */
  runtime: "runtime",
  /** The agent, a native sidecar. */
  agent: "runtimed",
} as const;

/** The prefix of the containers that run the services of a workspace. */
export const servicePrefix = "service-";

/** Volumes of a Runtime Pod. */
export const podVolumes = {
  workspace: "workspace",
  /** The kruntimes programs. */
  executor: "kruntimes",
  /** Directory of the executor's socket. */
  socket: "socket",
  artifactStore: "artifact-store",
  /** The Secret with the bucket's credentials. Mounted only in the agent. */
  storeCredentials: "kruntimes-store-credentials",
  /** Logs that are waiting to be uploaded to the store. Mounted only in the agent. */
  logSpool: "kruntimes-log-spool",
  /** The volume in which the agent of an isolated Pod records that the Pod has been used. */
  agentState: "kruntimes-agent-state",
  /** The agent's token. */
  token: "token",
  /** Temporary files of the agent, whose root file system is read-only. */
  agentTmp: "agent-tmp",
} as const;

/** The mount paths of these volumes. */
export const podPaths = {
  workspace: "/workspace",
  executor: "/kruntimes",
  socket: "/run/kruntimes",
  artifactStore: "/artifacts",
} as const;

/** Agent frameworks empty `/workspace`, so an isolated Pod keeps the directories of kruntimes out of it. */
export const isolatedPaths = {
  /** The mount path of the workspace volume. It is short, because the paths of sockets in TMPDIR begin with it. */
  volume: "/krt-data",
  /** The directory of that volume that is mounted at `/workspace`. */
  userWorkspace: "workspace",
} as const;

/** A kind of object that Runs may refer to if their Runtime lists the object. */
export type ReferenceKind = "Secret" | "ConfigMap";

/**
 * The paths at which the Runtime's `secrets` and `configMaps` are mounted, in the agent only. There is one directory
 * per kind, one subdirectory per name and one file per key. A listed name always has a directory, which is empty if the
 * object does not exist.
 */
export const referencePaths = {
  root: "/references",
  Secret: "secrets",
  ConfigMap: "configmaps",
} as const;

/** The ports that kruntimes reserves in a Runtime Pod, whose containers share one network namespace. */
export const podPorts = {
  /** Probes, metrics and the drain hook of the agent. */
  agent: 10843,
  /** Serves sessions, functions and stored data over mutual TLS, only to the run-extension-api and the gateway. */
  services: 10845,
} as const;

/** The standard Kubernetes path of the ServiceAccount token. Only the agent has a token. */
export const tokenDirectory = "/var/run/secrets/kubernetes.io/serviceaccount";

const volumeNames: ReadonlySet<string> = new Set(Object.values(podVolumes));

/** Whether a volume name is reserved. The volumes for allowed Secrets and ConfigMaps begin with `kruntimes-`. */
export function isReservedVolume(name: string): boolean {
  return volumeNames.has(name) || name.startsWith("kruntimes-");
}

/**
 * Returns the reserved mount path that equals, contains or is inside the given path, or `undefined` if there is none.
 */
export function reservedMount(path: string): string | undefined {
  return Object.values(podPaths).find((reserved) => mayOverlap(path, reserved));
}
