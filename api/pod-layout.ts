/** The names and paths that kruntimes adds to every Runtime Pod. Templates must not use them for anything else. */

/** Containers of a Runtime Pod. */
export const podContainers = {
  /** The user's image, first in the template. */
  runtime: "runtime",
  /** The agent, a native sidecar. */
  agent: "runtimed",
  /** The init container that brings the executor into the user's image. */
  injector: "kruntimes-injector",
} as const;

/** Volumes of a Runtime Pod. */
export const podVolumes = {
  workspace: "workspace",
  /** The kruntimes programs. */
  executor: "kruntimes",
  /** Directory of the executor's socket. */
  socket: "socket",
  artifactStore: "artifact-store",
  /** The Secret of a bucket, in the agent only. */
  storeCredentials: "kruntimes-store-credentials",
  /** Logs on their way into the store, in the agent only. */
  logSpool: "kruntimes-log-spool",
  /** The volume in which the agent of an isolated Pod records that the Pod has been used. */
  agentState: "kruntimes-agent-state",
  /** The agent's token. */
  token: "token",
  /** Temporary files of the agent, whose root is read-only. */
  agentTmp: "agent-tmp",
} as const;

/** The mount paths of these volumes. */
export const podPaths = {
  workspace: "/workspace",
  executor: "/kruntimes",
  socket: "/run/kruntimes",
  artifactStore: "/artifacts",
} as const;

/** A thing that Runs may refer to when their Runtime lists it. */
export type ReferenceKind = "Secret" | "ConfigMap";

/**
 * The paths at which the Runtime's `secrets` and `configMaps` are mounted, in the agent only. There is one directory per kind,
 * one subdirectory per name and one file per key. A listed name always has a directory, which is empty if the object does not
 * exist.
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
  /** Stored artifacts, on the Pod's own 127.0.0.1: reached by `pods/portforward` only. */
  artifacts: 10844,
  /** Sessions, functions and kept logs: mutual TLS, for the run-extension-api and the gateway only. */
  services: 10845,
} as const;

/** The standard Kubernetes path of the ServiceAccount token. Only the agent has a token. */
export const tokenDirectory = "/var/run/secrets/kubernetes.io/serviceaccount";

const volumeNames: ReadonlySet<string> = new Set(Object.values(podVolumes));

/** Whether a volume name is reserved. The volumes for allowed Secrets and ConfigMaps begin with `kruntimes-`. */
export function isReservedVolume(name: string): boolean {
  return volumeNames.has(name) || name.startsWith("kruntimes-");
}

/** Returns the reserved mount path that equals, contains or is inside the given path, or `undefined` if there is none. */
export function reservedMount(path: string): string | undefined {
  const clean = `/${path.split("/").filter(Boolean).join("/")}`;
  return Object.values(podPaths).find(
    (reserved) =>
      clean === "/" || clean === reserved || clean.startsWith(`${reserved}/`) || reserved.startsWith(`${clean}/`),
  );
}
