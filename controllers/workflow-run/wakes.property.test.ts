/** Checks which changes wake a WorkflowRun, and how soon. A missed change stalls the run, and a needless one costs CPU. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { makePod, makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import { Caches, named, ownedBy, queuedBy } from "#test/support/caches.ts";
import { artifactOf } from "#test/support/fixture-property.ts";
import { forAll, keyOfTable, oneOf, rarely, usually } from "#test/support/for-all.ts";
import { createWorkflowRunController } from "./index.ts";
import { idlesSlot, isWide } from "./pace.ts";

function watching(caches: Caches) {
  return createWorkflowRunController(caches.deps, caches.informers, { workspaceTtlSeconds: 60 });
}

const atOnce = (count: number | boolean) => ({ atOnce: Number(count), later: 0 });
const runOf = (name: string, status?: WorkflowRunStatus, metadata = {}): WorkflowRun => ({
  metadata: named(name, metadata),
  spec: {},
  ...(status && { status }),
});

const phases = oneOf(undefined, "Running", "Running", "Suspended", "Failed");

test("the progress of a run is collected for a moment, and any other change is handled at once", () =>
  forAll(fc.tuple(phases, phases, rarely), 100, ([from, to, isEdited]) => {
    const caches = new Caches();
    if (from) caches.put("workflowRuns", runOf("ci", { phase: from }, { generation: 1 }));

    const controller = watching(caches);
    caches.put("workflowRuns", runOf("ci", to && { phase: to }, { generation: isEdited ? 2 : 1 }));

    const isProgress = from === "Running" && to === "Running" && !isEdited;
    expect(queuedBy(controller)).toEqual(isProgress ? { atOnce: 0, later: 1 } : atOnce(1));
  }));

const families = fc.record({
  isDeleted: rarely,
  git: oneOf("none", "offered", "offered", "decided"),
  children: fc.array(oneOf("Running", "Failed", "retried"), { maxLength: 3 }),
});

test("a called run wakes its caller and its unfinished or retried calls, and offers a commit to the top-level run", () =>
  forAll(families, 100, ({ isDeleted, git, children }) => {
    const caches = new Caches();
    caches.put("workflowRuns", runOf("root"));
    caches.put("workflowRuns", runOf("caller", undefined, ownedBy("root")));
    const jobs = children.map((state, n) => {
      const name = `child-${n}`;
      const metadata = { ...ownedBy("own"), labels: { [labels.job]: name } };
      caches.put("workflowRuns", runOf(name, { phase: state === "Running" ? state : "Failed" }, metadata));
      const opened = { attempt: 2, call: { name, rootAttempt: 2 } };
      return [name, { phase: "Running", workflowRunName: name, ...(state === "retried" && { opened }) }];
    });
    const source = {
      git: { repoURL: "https://example.com/a", "runs-on": "bash" },
      commit: "a",
      artifact: artifactOf("a"),
    };
    const status = { ...(git !== "none" && { gitSources: [source] }), ...(git === "decided" && { commit: "a" }) };
    const own = runOf("own", { phase: "Suspended", jobs: Object.fromEntries(jobs), ...status }, ownedBy("caller"));
    caches.put("workflowRuns", own);
    const controller = watching(caches);
    if (isDeleted) caches.remove("workflowRuns", own);
    else caches.put("workflowRuns", own);

    const others = 1 + Number(git === "offered") + children.filter((state) => state !== "Failed").length;
    expect(queuedBy(controller)).toEqual(atOnce(1 + (isDeleted ? 0 : others)));
  }));

const runStatuses = {
  absent: undefined,
  new: { phase: "Pending" },
  nominated: { phase: "Pending", nominatedPodUID: "a" },
  blocked: { phase: "Pending", reason: "InsufficientCapacity" },
  running: { phase: "Running" },
  finished: { phase: "Succeeded" },
} satisfies Record<string, RunStatus | undefined>;

const childChanges = fc.record({
  from: keyOfTable(runStatuses),
  to: keyOfTable(runStatuses),
  ownerKind: oneOf("WorkflowRun", "WorkflowRun", "WorkflowRun", "Batch"),
  isDeleting: rarely,
  keepsSlot: fc.boolean(),
});

test("a child Run wakes its WorkflowRun at once, unless it has only moved toward its start", () =>
  forAll(childChanges, 300, ({ from, to, ownerKind, isDeleting, keepsSlot }) => {
    fc.pre(from !== "absent" || to !== "absent");
    const caches = new Caches();
    const marks = keepsSlot ? { [annotations.handoffSeconds]: "30" } : {};
    const run = {
      metadata: named("step", { ...ownedBy("ci", ownerKind), annotations: marks }),
      spec: { runtime: "bash" },
    };
    const [old, next] = [runStatuses[from], runStatuses[to]];
    if (old) caches.put("runs", { ...run, status: old });

    const controller = watching(caches);
    const metadata = { ...run.metadata, ...(isDeleting && { deletionTimestamp: "" }) };
    if (next) caches.put("runs", { ...run, metadata, status: next });
    else caches.remove("runs", run);

    const starts = from === "absent" ? to === "new" : to === "running" && from !== to;
    const canWait = !isDeleting && (starts || to === "nominated");
    expect(queuedBy(controller)).toEqual(ownerKind === "Batch" ? atOnce(0) : { atOnce: +!canWait, later: +canWait });
  }));

test("a run with 8 running jobs collects changes, except for a slot that would stay idle while fewer than 16 jobs have one", () =>
  forAll(fc.tuple(oneOf(7, 8, 15, 16), oneOf("Running", "Succeeded"), usually), 60, ([jobs, phase, keepsSlot]) => {
    const metadata = named("step", keepsSlot ? { annotations: { [annotations.handoffSeconds]: "30" } } : {});
    expect(isWide(jobs)).toBe(jobs > 7);
    expect(idlesSlot({ metadata, spec: { runtime: "bash" }, status: { phase } }, { placedJobs: jobs })).toBe(
      jobs < 16 && phase === "Succeeded" && keepsSlot,
    );
  }));

test("a Batch or a workspace wakes its WorkflowRun when it changes or is deleted", () =>
  forAll(fc.tuple(oneOf("batches", "workspaces"), fc.boolean()), 20, ([kind, isDeleted]) => {
    const caches = new Caches();
    const child = { metadata: named("child", ownedBy("ci")), spec: { runtime: "bash", completions: 1, source: {} } };
    caches.put(kind, child);
    const controller = watching(caches);
    if (isDeleted) caches.remove(kind, child);
    else caches.put(kind, child);

    expect(queuedBy(controller)).toEqual(atOnce(1));
  }));

const podStates = oneOf("absent", "ready", "draining");

test("a Pod that begins to drain wakes the runs that have an unfinished job on it", () =>
  forAll(fc.tuple(podStates, podStates, fc.array(fc.boolean(), { maxLength: 3 })), 80, ([from, to, areFinished]) => {
    fc.pre(from !== "absent" || to !== "absent");
    const caches = new Caches();
    for (const [n, isFinished] of areFinished.entries()) {
      const spec = { runtime: "bash", ...(isFinished && { ttlSecondsAfterUnused: 60 }) };
      const status = { phase: "Bound", boundPod: "a" } as const;
      caches.put("workspaces", { metadata: named(`files-${n}`, ownedBy(`run-${n}`)), spec, status });
    }

    if (from !== "absent") caches.put("pods", makePod("a", { draining: from === "draining" }));

    const controller = watching(caches);
    if (to === "absent") caches.remove("pods", makePod("a"));
    else caches.put("pods", makePod("a", { draining: to === "draining" }));

    const unfinished = areFinished.filter((isFinished) => !isFinished).length;
    expect(queuedBy(controller)).toEqual(atOnce(to === "draining" && from !== to && unfinished));
  }));

test("only a pending WorkflowAction wakes its target", () =>
  forAll(fc.tuple(oneOf(undefined, "Pending", "Succeeded", "Failed"), rarely), 30, ([phase, isDeleted]) => {
    const caches = new Caches();
    const spec = { action: "Stop", workflowRef: { name: "ci" } };
    const action = caches.put("workflowActions", {
      metadata: named("stop"),
      spec,
      ...(phase && { status: { phase } }),
    });
    const controller = watching(caches);
    if (isDeleted) caches.remove("workflowActions", action);
    else caches.put("workflowActions", action);

    expect(queuedBy(controller)).toEqual(atOnce(!isDeleted && (phase ?? "Pending") === "Pending"));
  }));

const runtimeStates = fc.option(fc.record({ pods: oneOf(undefined, 1, 2), saves: rarely }), { nil: undefined });

test("a Runtime that is new, has grown or has changed its saving wakes the unfinished runs of its namespace", () =>
  forAll(fc.tuple(runtimeStates, runtimeStates), 120, ([from, to]) => {
    fc.pre((from ?? to) !== undefined);
    const caches = new Caches();
    for (const name of ["first", "second"]) caches.put("workflowRuns", runOf(name, { phase: "Running" }));
    caches.put("workflowRuns", runOf("finished", { phase: "Failed" }));
    caches.put("workflowRuns", runOf("elsewhere", { phase: "Running" }, { namespace: "other" }));
    const { metadata, spec } = makeRuntime();
    const [old, next] = [from, to].map(
      (state) =>
        state && {
          metadata,
          spec: { ...spec, artifactStore: { driver: "S3" as const, s3: { bucket: "b" } }, saveWorkspaces: state.saves },
          status: state.pods ? { readyReplicas: state.pods } : {},
        },
    );
    if (old) caches.put("runtimes", old);

    const controller = watching(caches);
    if (next) caches.put("runtimes", next);
    else caches.remove("runtimes", { metadata });

    const wakes = to !== undefined && (from?.saves !== to.saves || (to.pods ?? 0) > (from.pods ?? 0));
    expect(queuedBy(controller)).toEqual(atOnce(wakes && 2));
  }));

test("a resync visits only the unfinished runs", () =>
  forAll(fc.array(phases, { maxLength: 4 }), 20, (list) => {
    const caches = new Caches();
    for (const [n, phase] of list.entries()) caches.put("workflowRuns", runOf(`run-${n}`, phase && { phase }));
    const controller = watching(caches);
    controller.resync();

    expect(queuedBy(controller)).toEqual(atOnce(list.filter((phase) => phase !== "Failed").length));
  }));
