import type { Plugins } from "../framework.ts";
import type { PendingWrite } from "../pending-write.ts";
import { makePod, makeRun, makeWorkspace, prefers, type RunOptions, requires } from "./builders.ts";
import { FakeCluster } from "./fake-cluster.ts";

/** The number of Runs that each Pod of the cluster can hold. */
const slotsPerPod = 4;

export interface ClusterSize {
  readonly pods: number;
  readonly runs: number;
}

/** The `i`th Run of a cluster of that size. */
type Shape = (i: number, size: ClusterSize) => RunOptions;

/** Two Runs of a team for each Pod. */
const team = (i: number, { pods }: ClusterSize) => ({ team: `t${i % (2 * pods)}` });

/** The workload shapes. Each exercises one aspect of scheduling. */
export const shapes: Readonly<Record<string, Shape>> = {
  "plain Runs": () => ({}),
  "Runs of three sizes and two priorities": (i) => ({ requests: { runs: 1 + (i % 3) }, spec: { priority: i % 2 } }),
  "Runs of 500 submitters with four groups each": (i) => ({ submitter: `u${i % 500}`, group: `g${i % 2000}` }),
  "cohorts of five by required affinity": (i, size) => ({ labels: team(i, size), spec: requires(team(i, size)) }),
  "spread by required anti-affinity": (i, size) => ({
    labels: team(i, size),
    spec: requires(undefined, team(i, size)),
  }),
  "preferred affinity": (i, size) => ({ labels: team(i, size), spec: prefers([[10, team(i, size)]]) }),
  "Runs in two workspaces for each Pod": (i, { pods }) => ({ spec: { workspace: { name: `w${i % (2 * pods)}` } } }),
};

/** Creates many Pending Runs and empty Pods. No events are delivered yet. */
export function largeCluster(shape: Shape, size: ClusterSize, plugins?: Plugins): FakeCluster {
  const cluster = new FakeCluster(plugins).withRuntime({ runs: slotsPerPod });
  for (let i = 0; i < size.pods; i++) cluster.pods.set(makePod(`p${i}`, { capacity: { runs: slotsPerPod } }));
  for (let i = 0; i < size.runs; i++) {
    cluster.runs.set(makeRun(`r${i}`, { created: i, version: "1", ...shape(i, size) }));
  }

  for (let i = 0; i < 2 * size.pods; i++) {
    const pod = `p${i % size.pods}`;
    cluster.workspaces.set(
      makeWorkspace(`w${i}`, { phase: "Bound", runtime: "bash", boundPod: pod, boundPodUID: `uid-${pod}` }),
    );
  }

  return cluster;
}

/** Makes decisions until none are left. @param next calls the engine, and defaults to a plain call */
export function decideAll(
  { engine }: FakeCluster,
  onWrite: (pendingWrite: PendingWrite) => void,
  next: () => PendingWrite | "more" | undefined = () => engine.next(false),
): void {
  for (let pendingWrite = next(); pendingWrite !== undefined; pendingWrite = next())
    if (pendingWrite !== "more") onWrite(pendingWrite);
}
