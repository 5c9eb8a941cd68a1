import { podVolumes, type ReferenceKind, referencePaths } from "#api/pod-layout.ts";

/** The paths that a local cluster uses below its state directory. This module creates no files. */
export interface NodeLayout {
  readonly stateDirectory: string;
  /** The directories of all Pods, by UID. */
  readonly pods: string;
  /** The links through which sessions reach the volumes of their Pods, by Run UID. */
  readonly sessionLinks: string;
  /** The directory for all files of one Pod. */
  podDirectory(podUid: string): string;
  /** The directory that represents a volume with the lifetime of its Pod. */
  podVolume(podUid: string, volume: string): string;
  /** The directory that represents a mounted Secret or ConfigMap. */
  podReference(podUid: string, kind: ReferenceKind, name: string): string;
  /** The socket on which a Pod's agent serves artifacts. It is a socket because all Pods share this machine's ports. */
  artifactSocket(podUid: string): string;
  /** The socket on which a Pod's agent serves sessions and functions. */
  serviceSocket(podUid: string): string;
  /** Socket of a Pod's executor. Its path also identifies the processes that the executor starts. */
  executorSocket(podUid: string): string;
  /** The directory that represents a PersistentVolumeClaim. */
  claim(namespace: string, name: string): string;
  /** Output of one container of a Pod. */
  containerLog(podUid: string, container: string): string;
  /** Token of the API server; readable by its owner only. */
  readonly tokenFile: string;
}

/** @param stateDirectory absolute path of the state directory of the cluster */
export function nodeLayout(stateDirectory: string): NodeLayout {
  const pods = `${stateDirectory}/pods`;
  const podDirectory = (uid: string) => `${pods}/${uid}`;
  return {
    stateDirectory,
    pods,
    sessionLinks: `${stateDirectory}/session-links`,
    podDirectory,
    podVolume: (uid, volume) => `${podDirectory(uid)}/${volume}`,
    podReference: (uid, kind, name) => `${podDirectory(uid)}/references/${referencePaths[kind]}/${name}`,
    artifactSocket: (uid) => `${podDirectory(uid)}/artifacts.sock`,
    serviceSocket: (uid) => `${podDirectory(uid)}/services.sock`,
    executorSocket: (uid) => `${podDirectory(uid)}/${podVolumes.socket}/executor.sock`,
    claim: (namespace, name) => `${stateDirectory}/claims/${namespace}/${name}`,
    containerLog: (uid, container) => `${podDirectory(uid)}/${container}.log`,
    tokenFile: `${stateDirectory}/token`,
  };
}
