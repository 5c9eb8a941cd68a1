/** The files of a local cluster in its state directory. The node's files are in `../node/layout.ts`. */
export interface StateLayout {
  /** Token of the API server. */
  readonly token: string;
  /** Certificate of the API server, and its key. */
  readonly certificate: string;
  readonly key: string;
  /** How kubectl and krt reach the cluster. */
  readonly kubeconfig: string;
  /** Objects of a cluster that survives a restart. */
  readonly database: string;
  /** The archive of finished WorkflowRuns. */
  readonly archive: string;
  /** Space that is reserved for when the disk is full. */
  readonly reserve: string;
  /** Where the process that runs the cluster serves it. */
  readonly endpoint: string;
  /** If this file exists, a signal stops the cluster without saving its sessions. */
  readonly skipSaves: string;
}

export function stateLayout(directory: string): StateLayout {
  return {
    token: `${directory}/token`,
    certificate: `${directory}/tls.crt`,
    key: `${directory}/tls.key`,
    kubeconfig: `${directory}/kubeconfig`,
    database: `${directory}/cluster.sqlite`,
    archive: `${directory}/archive.sqlite`,
    reserve: `${directory}/reserve`,
    endpoint: `${directory}/endpoint.json`,
    skipSaves: `${directory}/skip-saves`,
  };
}
