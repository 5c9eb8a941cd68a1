import { podVolumes, type ReferenceKind, referencePaths } from "#api/runtimes/pod-layout.ts";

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
  /** The socket on which a Pod's agent serves. It is a socket because all Pods share this machine's ports. */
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

/**
 * A Pod's socket adds about 65 bytes (`pods/UID/socket/NAME.sock`), and a socket path is limited to 107 bytes
 * (unix(7)).
 */
export const maxSocketRoot = 40;

/**
 * @param stateDirectory absolute path of the state directory of the cluster
 * @param socketRoot a path of the same directory that has at most {@link maxSocketRoot} bytes
 */
export function nodeLayout(stateDirectory: string, socketRoot = stateDirectory): NodeLayout {
  const pods = `${stateDirectory}/pods`;
  const podDirectory = (uid: string) => `${pods}/${uid}`;
  const sockets = (uid: string) => `${socketRoot}/pods/${uid}`;
  return {
    stateDirectory,
    pods,
    sessionLinks: `${stateDirectory}/session-links`,
    podDirectory,
    podVolume: (uid, volume) => `${volume === podVolumes.socket ? sockets(uid) : podDirectory(uid)}/${volume}`,
    podReference: (uid, kind, name) => `${podDirectory(uid)}/references/${referencePaths[kind]}/${name}`,
    serviceSocket: (uid) => `${sockets(uid)}/services.sock`,
    executorSocket: (uid) => `${sockets(uid)}/${podVolumes.socket}/executor.sock`,
    claim: (namespace, name) => `${stateDirectory}/claims/${namespace}/${name}`,
    containerLog: (uid, container) => `${podDirectory(uid)}/${container}.log`,
    tokenFile: `${stateDirectory}/token`,
  };
}
