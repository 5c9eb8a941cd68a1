/** Small graphs that show each rule in `machines/rerun/`. The statechart diff searches them for examples. */
import type { RerunJob, Verb } from "#machines/rerun/facts.ts";

export interface RerunSample {
  readonly title: string;
  readonly verb: Verb;
  readonly jobs: readonly RerunJob[];
}

type Facts = Partial<Omit<RerunJob, "id" | "ancestors">>;

/** @param failed the facts of a job that has failed, which a Skip selects */
type Graph = (failed: Facts) => Readonly<Record<string, Facts>>;

const gate = { hasGate: true };
const changed = { changed: "input region", outdated: "it reads input region, which has changed" };
const stoppedGate = { ...gate, isUndecided: true, stopped: "all" };

/** A job needs the job above it, unless it has `needs`. */
const graphs: Readonly<Record<string, Graph>> = {
  "a failure in the middle of a chain": (failed) => ({ build: {}, test: failed, ship: {} }),
  "an expired artifact": () => ({ build: { obstacle: 'its artifact "app" has expired' } }),
  "an approval before a failure": (failed) => ({ approve: gate, deploy: failed }),
  "a changed job": () => ({ build: changed }),
  "a changed job that a user keeps": () => ({ build: { ...changed, isAccepted: true } }),
  "a kept job that decides a gate": () => ({
    inspect: { ...changed, isAccepted: true, gateReader: "approve" },
    approve: { ...gate, neverRan: true },
  }),
  "an earlier change before approvers": () => ({
    test: { changed: "app.py" },
    approve: { ...gate, hasApprovers: true },
  }),
  "a kept job that was skipped before a gate": () => ({
    prepare: { ...changed, isAccepted: true, neverRan: true },
    approve: { ...gate, neverRan: true },
  }),
  "a sender's text in a kept job": () => ({ parse: { ...changed, isAccepted: true, untrustedInput: "title" } }),
  "a new value after an approval": (failed) => ({ approve: gate, tag: failed, deploy: { usesNewValue: true } }),
  "an earlier Skip after the same gate": (failed) => ({
    approve: gate,
    east: { staysSkipped: true },
    west: { ...failed, needs: ["approve"] },
    report: { usesNewValue: true },
  }),
  "cleanup on another branch": (failed) => ({ lint: {}, tidy: { isCleanup: true }, test: { ...failed, needs: [] } }),
  "cleanup without other work": () => ({ lint: {}, tidy: { isCleanup: true } }),
  "a condition that has become true": (failed) => ({ test: failed, docs: { needs: [], isNoLongerExcluded: true } }),
  "an approval without a commit": (failed) => ({
    approve: gate,
    deploy: { lacksSource: true },
    lint: { lacksSource: true, needs: [] },
    test: { ...failed, needs: [] },
  }),
  "work that cleanup has undone": (failed) => ({
    freeze: {},
    check: failed,
    copy: {},
    thaw: { undoes: ["freeze"], ranAfter: ["freeze"] },
  }),
  "a cleanup job that was removed": () => ({ freeze: { undoneBy: [{ id: "thaw", stillUndoes: false }] } }),
  "a download from a called Workflow": (failed) => ({ call: { downloadedBy: ["publish"] }, publish: failed }),
  "a job after a stopped gate with approvers": (failed) => ({
    approve: { ...stoppedGate, hasApprovers: true },
    deploy: failed,
  }),
  "a job with !failure() after a stopped gate": (failed) => ({
    approve: stoppedGate,
    build: { ...failed, needs: [] },
    deploy: { needs: ["approve", "build"], toleratesCancellationOf: () => true },
  }),
};

function jobsOf(graph: Readonly<Record<string, Facts>>): RerunJob[] {
  const jobs: RerunJob[] = [];
  for (const [id, facts] of Object.entries(graph)) {
    const { needs = jobs.slice(-1).map((job) => job.id) } = facts;
    const ancestors = jobs.filter((job) => needs.includes(job.id)).flatMap((job) => [job.id, ...job.ancestors]);
    jobs.push({ ...facts, id, needs, ancestors });
  }

  return jobs;
}

const failures: readonly (readonly [Verb, Facts])[] = [
  ["Retry", { requested: "all" }],
  ["Skip", { skipped: "all", isWhollySkipped: true }],
  ["Reuse", { requested: "all" }],
];

export const rerunSamples: readonly RerunSample[] = Object.entries(graphs).flatMap(([title, graph]) =>
  failures.map(([verb, failed]) => ({ title, verb, jobs: jobsOf(graph(failed)) })),
);
