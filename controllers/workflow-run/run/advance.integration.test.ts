import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { PersistentWorkspace, PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { withUid } from "#kube/testing/with-uid.ts";
import { timestamp } from "#util/time.ts";
import { childWorkspace } from "#workflows/child-workspace.ts";
import { compileWorkflow } from "#workflows/compile-workflow.ts";
import { followUps } from "../children/follow-ups.ts";
import { workflowRunChild } from "../job/call.ts";
import { storedJobContext } from "../job/context.ts";
import { runtimeNameOf } from "../job/workspace.ts";
import { maxStatusBytes } from "../status/budget.ts";
import { buildRun } from "../step/build-run.ts";
import { findStep } from "../step/context.ts";
import { advance } from "./advance.ts";
import type { Found, ObservedState } from "./context.ts";
import type { Effect } from "./effects.ts";

const start = Date.parse("2026-01-01T00:00:00Z");

const store: RuntimeSpec["artifactStore"] = { driver: "Filesystem", filesystem: { volumeClaimName: "store" } };

function step(name: string, run = "true", more: object = {}) {
  return { name, run, ...more };
}

const job = (steps: NonNullable<JobSpec["steps"]>, more: Partial<JobSpec> = {}): JobSpec => ({
  "runs-on": "bash",
  steps,
  ...more,
});

function artifact(name: string, run = "r"): ArtifactRef {
  return {
    name,
    driver: "Filesystem",
    type: "File",
    location: { filesystem: { path: `runs/${run}/artifacts/${name}` } },
    sizeBytes: 1,
    digest: `sha256:${"0".repeat(64)}`,
  };
}

/** A cluster that contains only one WorkflowRun and its children, and in which effects happen immediately. */
class World {
  now = start;
  run: WorkflowRun;
  readonly runs = new Map<string, Found<Run>>();
  readonly workspaces = new Map<string, Found<PersistentWorkspace>>();
  readonly children = new Map<string, Found<WorkflowRun>>();
  readonly runtimes = new Map<string, Runtime>();
  readonly refused = new Map<string, string>();
  readonly firstSeenTimes = new Map<string, number>();
  readonly created: string[] = [];
  readonly cancelled: string[] = [];
  writes = 0;
  crashBeforeEffects = false;

  constructor(jobs: Record<string, JobSpec>, spec: Partial<WorkflowRunSpec> = {}) {
    this.run = { metadata: { name: "ci", namespace: "ns", uid: "wfr" }, spec: { jobs, ...spec } };
    this.addRuntime("bash", store);
  }

  addRuntime(name: string, artifactStore?: RuntimeSpec["artifactStore"]): void {
    const spec: RuntimeSpec = { template: { spec: { containers: [{ name: "runtime" }] } } };
    this.runtimes.set(name, {
      metadata: { uid: "uid", name },
      spec: { ...spec, ...(artifactStore === undefined ? {} : { artifactStore }) },
    });
  }

  seen(): ObservedState {
    const compiled = compileWorkflow({ jobs: this.run.spec.jobs ?? {} });
    return {
      run: this.run,
      source: { kind: "plan", compiled, inputs: {} },
      runs: this.runs,
      workspaces: this.workspaces,
      children: this.children,
      runtimeOf: (name) => this.runtimes.get(name),
      honorsDeprecated: true,
      waitingBelow: () => [],
      inbox: { pending: [], reported: [] },
      refused: this.refused,
      firstSeenTimes: this.firstSeenTimes,
    };
  }

  /** Runs one pass and returns its effects. */
  pass(): readonly Effect[] {
    const seen = this.seen();
    const { status, changed, effects } = advance(seen, this.now);
    if (changed) {
      this.writes++;
      // Copying the job from fillStatus would take too long.
      const { filler, ...jobs } = status.jobs ?? {};
      const stored = JSON.parse(JSON.stringify(filler ? { ...status, jobs } : status));
      if (filler) stored.jobs.filler = filler;
      this.run = { ...this.run, status: stored };
    }
    if (this.crashBeforeEffects) return effects;
    for (const effect of effects) this.perform(effect);
    return effects;
  }

  private perform(effect: Effect): void {
    if (effect.type === "createSnapshot") throw new Error("inline jobs need no snapshot");
    const context = storedJobContext({ ...this.seen(), ...reconcileTime(this.now) }, effect.job);
    if (context === undefined) throw new Error(`no job ${effect.job}`);
    switch (effect.type) {
      case "createWorkspace": {
        const { attempt, collision } = effect;
        const runtime = runtimeNameOf(context);
        const job = { id: effect.job, runsOn: runtime.ok ? runtime.value : "" };
        this.put(this.workspaces, withUid(childWorkspace({ owner: this.run, job, jobAttempt: attempt, collision })));
        return;
      }
      case "createRun": {
        const step = findStep(context, effect.step, effect.parent);
        if (step === undefined) throw new Error(`no step ${effect.step}`);
        const built = buildRun(step);
        if (!built.ok) throw new Error(built.message);
        this.put(this.runs, withUid(built.run));
        return;
      }
      case "createChild": {
        const built = workflowRunChild.build(context, context.job.work, context.jobStatus);
        if (!built.ok) throw new Error(`no child of ${effect.job}`);
        this.put(this.children, withUid(built.child));
        return;
      }
      case "saveWorkspace":
        throw new Error("the Runtime does not save workspaces");
      case "deleteRun":
        this.runs.delete(effect.runName);
        return;
      case "cancelRun":
        this.cancelled.push(effect.runName);
        this.change(effect.runName, (run) => ({ ...run, spec: { ...run.spec, termination: { mode: "Immediate" } } }));
        return;
      default:
        effect satisfies never;
    }
  }

  private put<T extends KubeObject>(into: Map<string, Found<T>>, object: T): void {
    const { name } = object.metadata;
    this.created.push(name);
    if ((into.get(name)?.kind ?? "absent") !== "absent") return;
    into.set(name, { kind: "owned", object: { ...object, metadata: { ...object.metadata, uid: name } } });
  }

  /** Returns a step's child Run, looked up by the name in the status. */
  child(path: string): Run {
    const [jobId = "", name] = path.split("/");
    const runName = this.run.status?.jobs?.[jobId]?.steps?.find((each) => each.name === name)?.runName ?? "";
    const found = this.runs.get(runName);
    if (found?.kind !== "owned") throw new Error(`step ${path} has no Run: ${JSON.stringify(this.run.status)}`);
    return found.object;
  }

  change(runName: string, edit: (run: Run) => Run): void {
    const found = this.runs.get(runName);
    if (found?.kind !== "owned") throw new Error(`there is no Run ${runName}`);
    this.runs.set(runName, { kind: "owned", object: edit(found.object) });
  }

  /** Sets the status of a step's child Run, and then runs a pass. */
  becomes(path: string, status: RunStatus): readonly Effect[] {
    this.change(this.child(path).metadata.name, (run) => ({ ...run, status }));
    return this.pass();
  }

  succeeds(path: string, more: Partial<RunStatus> = {}): readonly Effect[] {
    return this.becomes(path, { phase: "Succeeded", attempt: 1, exitCode: 0, ...more });
  }

  workspaceBecomes(jobId: string, status: PersistentWorkspaceStatus): readonly Effect[] {
    for (const [name, found] of this.workspaces) {
      if (found.kind !== "owned" || found.object.metadata.labels?.["workflows.kruntimes.io/job"] !== jobId) continue;
      this.workspaces.set(name, { kind: "owned", object: { ...found.object, status } });
    }
    return this.pass();
  }

  phases(): string {
    const jobs = Object.entries(this.run.status?.jobs ?? {}).map(([id, { phase, steps = [] }]) => {
      return `${id} ${phase}${steps.length === 0 ? "" : `(${steps.map((each) => each.phase).join(" ")})`}`;
    });
    return [this.run.status?.phase, ...jobs].join(", ");
  }
}

const demo = () =>
  new World({
    build: job([step("checkout"), step("test"), step("package")], {
      outputs: { tests: "${{ steps.test.outputs.tests }}" },
    }),
    deploy: job(
      [step("verify", "echo", { artifacts: [{ from: "jobs.build.artifacts.dist.tgz", path: "dist.tgz" }] })],
      {
        needs: ["build"],
      },
    ),
  });

const bound: PersistentWorkspaceStatus = { phase: "Bound", boundPod: "p", boundPodUID: "u" };
const lost: PersistentWorkspaceStatus = { ...bound, phase: "Lost" };

test("a workflow with two jobs completes with one write per step", () => {
  const world = demo();
  world.pass();
  expect(world.phases()).toBe("Running, build Running(Running Waiting Waiting), deploy Waiting");
  world.succeeds("build/checkout");
  world.succeeds("build/test", { outputs: { tests: "passed" } });
  expect(world.phases()).toBe("Running, build Running(Succeeded Succeeded Running), deploy Waiting");
  world.succeeds("build/package", { artifactRefs: [artifact("dist.tgz")] });
  expect(world.phases()).toBe("Running, build Succeeded(Succeeded Succeeded Succeeded), deploy Running(Running)");
  expect(world.run.status?.jobs?.build).toMatchObject({
    outputs: { tests: "passed" },
    artifacts: { "dist.tgz": { name: "dist.tgz" } },
  });
  expect(world.child("deploy/verify").spec.artifactInputs).toEqual([{ ref: artifact("dist.tgz"), path: "dist.tgz" }]);
  world.succeeds("deploy/verify");
  expect(world.run.status).toMatchObject({ phase: "Succeeded", progress: "2/2" });
  expect(world.writes).toBe(5);
});

test("a job's steps share one workspace, each job has its own, and neither has a TTL while running", () => {
  const world = demo();
  world.pass();
  const first = world.child("build/checkout").spec.workspace?.name;
  world.succeeds("build/checkout");
  expect(world.child("build/test").spec.workspace?.name).toBe(first);
  world.succeeds("build/test", { outputs: { tests: "passed" } });
  world.succeeds("build/package", { artifactRefs: [artifact("dist.tgz")] });
  expect(world.child("deploy/verify").spec.workspace?.name).not.toBe(first);
  expect([...world.workspaces.values()].map((found) => found.kind === "owned" && found.object.spec)).toEqual([
    { runtime: "bash", mode: "RuntimePodLocal", bindingMode: "WaitForFirstRun", cleanupPolicy: "DeleteAfterTTL" },
    { runtime: "bash", mode: "RuntimePodLocal", bindingMode: "WaitForFirstRun", cleanupPolicy: "DeleteAfterTTL" },
  ]);
});

test("a workspace gets its TTL when its job ends, not before", () => {
  const world = demo();
  world.pass();
  const unneeded = () => followUps(world.seen(), world.run.status ?? { phase: "Pending" }).unneeded.length;
  expect(unneeded()).toBe(0);
  world.becomes("build/checkout", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1" });
  expect(unneeded()).toBe(1);
});

test("a new attempt gets a separate workspace, and the previous workspace gets its TTL", () => {
  const world = new World({ a: job([step("one")], { retry: { attempts: 2 } }) });
  world.pass();
  const first = world.child("a/one").spec.workspace?.name;
  world.becomes("a/one", { phase: "Failed", attempt: 1, reason: "ExitNonZero", message: "exit code 1" });
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Queued", attempt: 2, reason: "BackingOff" });
  const unneeded = followUps(world.seen(), world.run.status ?? { phase: "Pending" }).unneeded;
  expect(unneeded.map(({ metadata }) => metadata.name)).toEqual([first]);
  world.now += 60_000;
  world.pass();
  expect(world.child("a/one").spec.workspace?.name).not.toBe(first);
});

test("a missing artifact fails the job immediately, and the message lists the available artifacts", () => {
  const world = demo();
  world.pass();
  world.succeeds("build/checkout");
  world.succeeds("build/test", { outputs: { tests: "passed" } });
  world.succeeds("build/package", { artifactRefs: [artifact("other.tgz"), artifact("report.xml")] });
  const { deploy } = world.run.status?.jobs ?? {};
  expect(deploy).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
  expect(deploy?.message).toContain("other.tgz and report.xml");
  expect(world.run.status).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
});

test("if several steps write an artifact with the same name, the last one wins", () => {
  const world = new World({ build: job([step("a"), step("b")]) });
  world.pass();
  world.succeeds("build/a", { artifactRefs: [artifact("x", "first")] });
  world.succeeds("build/b", { artifactRefs: [artifact("x", "second")] });
  expect(world.run.status?.jobs?.build?.artifacts?.x?.location.filesystem?.path).toBe("runs/second/artifacts/x");
});

test("Runtimes without a shared store fail the consumer before its Run is created", () => {
  const world = new World({
    build: job([step("a")]),
    deploy: job([step("b", "true", { artifacts: [{ from: "jobs.build.artifacts.x", path: "x" }] })], {
      needs: ["build"],
      "runs-on": "other",
    }),
  });
  world.addRuntime("other");
  world.pass();
  world.succeeds("build/a", { artifactRefs: [artifact("x")] });
  expect(world.run.status?.jobs?.deploy).toMatchObject({ phase: "Failed", reason: "ArtifactStoreMismatch" });
});

test("a failed step ends its job and skips its dependents, while independent jobs continue", () => {
  const world = new World({
    a: job([step("one"), step("two")]),
    b: job([step("one")], { needs: ["a"] }),
    c: job([step("one")], { needs: ["b"] }),
    d: job([step("one")]),
  });
  world.pass();
  world.becomes("a/one", { phase: "Failed", reason: "ExitNonZero", message: "exit code 7", exitCode: 7 });
  expect(world.phases()).toBe("Running, a Failed(Failed Skipped), b Skipped, c Skipped, d Running(Running)");
  world.succeeds("d/one");
  expect(world.run.status).toMatchObject({ phase: "Failed", reason: "JobFailed" });
  expect(world.run.status?.jobs?.a).toMatchObject({ reason: "StepFailed" });
  expect(world.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ reason: "ExitNonZero", exitCode: 7 });
});

test("a job is evaluated only after all of its dependencies have ended, so cleanup jobs run last", () => {
  const world = new World({
    unit: job([step("one")]),
    e2e: job([step("one")]),
    report: job([step("one")], { needs: ["unit", "e2e"] }),
    teardown: job([step("one")], { needs: ["report"], if: "always()" }),
  });
  world.pass();
  world.becomes("unit/one", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1", exitCode: 1 });
  expect(world.phases()).toBe("Running, unit Failed(Failed), e2e Running(Running), report Waiting, teardown Waiting");
  world.succeeds("e2e/one");
  expect(world.phases()).toBe(
    "Running, unit Failed(Failed), e2e Succeeded(Succeeded), report Skipped, teardown Running(Running)",
  );
});

test("continue-on-error covers an expression that has no value", () => {
  const world = new World({
    a: job([
      step("one"),
      step("two", "echo ${{ steps.one.outputs.tag }}", { "continue-on-error": true }),
      step("three", "true", {
        env: { A: "${{ steps.one.outputs.tag }}" },
        "continue-on-error": "${{ job.attempt == 1 }}",
      }),
      step("four"),
    ]),
  });
  world.pass();
  world.succeeds("a/one");
  expect(world.phases()).toBe("Running, a Running(Succeeded Failed Failed Running)");
  world.succeeds("a/four");
  expect(world.run.status?.phase).toBe("Succeeded");
});

test("an output that a skipped or failed step may never have written is an empty string", () => {
  const world = new World({
    a: job([step("one", "true", { if: "false" }), step("two", "false", { "continue-on-error": true })], {
      outputs: { tag: "<${{ steps.one.outputs.tag }}>", id: "${{ steps.two.outputs.id }}" },
    }),
    b: job([step("show", "echo ${{ needs.a.outputs.tag }}")], { needs: ["a"] }),
  });
  world.pass();
  world.becomes("a/two", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1", exitCode: 1 });
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Succeeded", outputs: { tag: "<>", id: "" } });
  expect(world.child("b/show").spec.env?.map(({ value }) => value)).toEqual(["<>"]);
});

test("a final job can see why the run did not succeed", () => {
  const world = new World({
    a: job([step("one")]),
    b: job([step("one")]),
    tell: job([step("say", 'echo "${{ run.reason }}: ${{ run.message }}"')], { needs: ["a", "b"], if: "always()" }),
  });
  world.pass();
  world.becomes("a/one", { phase: "Failed", reason: "ExitNonZero", message: "exit code 7", exitCode: 7 });
  world.succeeds("b/one");
  expect(world.child("tell/say").spec.env?.map(({ value }) => value)).toEqual([
    "JobFailed",
    "job a did not succeed (StepFailed: step one did not succeed (ExitNonZero: exit code 7))",
  ]);
});

test("an artifact's name may depend on the matrix", () => {
  const store = { strategy: { matrix: { os: ["linux", "mac"] } } };
  const world = new World({
    build: job([step("one")], store),
    test: job(
      [step("one", "true", { artifacts: [{ from: "jobs.build.artifacts.app-${{ matrix.os }}", path: "app" }] })],
      {
        needs: ["build"],
        ...store,
      },
    ),
  });
  world.pass();
  world.succeeds("build.0/one", { artifactRefs: [artifact("app-linux")] });
  world.succeeds("build.1/one", { artifactRefs: [artifact("app-mac")] });
  const taken = ["test.0/one", "test.1/one"].map((path) => world.child(path).spec.artifactInputs?.[0]?.ref.name);
  expect(taken).toEqual(["app-linux", "app-mac"]);
});

test("a value that only some matrix combinations have is otherwise an empty string", () => {
  const matrix = { os: ["a", "b"], include: [{ os: "a", flags: "-x", deep: { one: 1 } }] };
  const world = new World({
    t: job([step("one", 'echo "<${{ matrix.flags }}>" "<${{ matrix.deep.one }}>"')], { strategy: { matrix } }),
  });
  world.pass();
  const given = ["t.0/one", "t.1/one"].map((path) => world.child(path).spec.env?.map(({ value }) => value));
  expect(given).toEqual([
    ["-x", "1"],
    ["", ""],
  ]);
});

test("values from earlier steps and jobs reach a script as environment variables, never as text", () => {
  const world = new World({
    a: job([step("one"), step("two", 'echo "${{ steps.one.outputs.tag }}"')], {
      outputs: { tag: "${{ steps.one.outputs.tag }}" },
    }),
    b: job([step("show", "echo ${{ needs.a.outputs.tag }}")], { needs: ["a"] }),
  });
  world.pass();
  const evil = "v1; rm -rf / $(reboot)";
  world.succeeds("a/one", { outputs: { tag: evil } });
  const two = world.child("a/two").spec;
  expect(two.source?.inline).not.toContain("rm -rf");
  expect(two.env?.map(({ value }) => value)).toEqual([evil]);
  world.succeeds("a/two");
  expect(world.child("b/show").spec.env?.map(({ value }) => value)).toEqual([evil]);
});

test("a missing output fails the step that needs it, and the message names the output", () => {
  const world = new World({ a: job([step("one"), step("two", "echo ${{ steps.one.outputs.tag }}")]) });
  world.pass();
  world.succeeds("a/one");
  expect(world.run.status?.jobs?.a?.steps?.[1]).toMatchObject({ phase: "Failed", reason: "ExpressionFailed" });
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "ExpressionFailed" });
});

test("a crash before the children were created is repaired by the next pass", () => {
  const world = new World({ a: job([step("one")]) });
  world.crashBeforeEffects = true;
  world.pass();
  expect(world.created).toEqual([]);
  world.crashBeforeEffects = false;
  world.pass();
  expect(world.created).toHaveLength(2);
  world.succeeds("a/one");
  expect(world.run.status?.phase).toBe("Succeeded");
});

test("a pass that finds nothing new writes nothing and does nothing", () => {
  const world = new World({ a: job([step("one")]) });
  world.pass();
  const { writes } = world;
  expect(world.pass()).toEqual([]);
  expect(world.writes).toBe(writes);
});

test("deleting an observed child Run fails its step instead of hanging", () => {
  const world = new World({ a: job([step("one")]) });
  world.pass();
  const run = world.child("a/one");
  world.firstSeenTimes.set(run.metadata.uid, start);
  world.now = start + 2000;
  world.becomes("a/one", { phase: "Running", attempt: 1, startTime: timestamp(start) });
  expect(world.run.status?.jobs?.a?.steps?.[0]?.startTime).toBe(timestamp(start));
  world.runs.delete(run.metadata.name);
  world.pass();
  expect(world.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ phase: "Failed", reason: "ChildDeleted" });
  expect(world.run.status?.phase).toBe("Failed");
});

const waits: Record<string, { readonly status: Partial<RunStatus>; readonly expectedMessage: string }> = {
  "a place for its Runtime": {
    status: { reason: "NoReadyPods", message: "Runtime bash has no ready Pod" },
    expectedMessage: "Runtime bash has no ready Pod",
  },
  "capacity on the Pod with its files": {
    status: { reason: "InsufficientCapacity", message: "runs 1 does not fit on Pod p of workspace w" },
    expectedMessage: "the job's Pod is full",
  },
  "a Pod for its files": {
    status: { reason: "WorkspaceNotBound", message: "workspace w is not bound to a Pod yet" },
    expectedMessage: "the job's workspace is not bound to a Pod yet",
  },
  "the Pod with its files to be ready": {
    status: { reason: "WorkspacePodNotReady", message: "Pod p of workspace w is not ready" },
    expectedMessage: "the job's Pod is not ready",
  },
};

test.each(Object.entries(waits))(
  "a step that waits for %s reports that, and names neither Pod nor workspace",
  (_, { status, expectedMessage }) => {
    const world = new World({ a: job([step("one")]) });
    world.pass();
    world.becomes("a/one", { phase: "Pending", ...status });
    expect(world.run.status?.jobs?.a?.steps?.[0]).toMatchObject({
      phase: "Running",
      reason: status.reason,
      message: expectedMessage,
    });
  },
);

test("a step whose Run lost its workspace reports that, and names neither Pod nor workspace", () => {
  const world = new World({ a: job([step("one")]) });
  world.pass();
  const message = "workspace w is not bound to this Pod; its files are gone";
  world.becomes("a/one", { phase: "Failed", attempt: 1, reason: "WorkspaceLost", message });
  expect(world.run.status?.jobs?.a?.steps?.[0]).toMatchObject({
    phase: "Failed",
    reason: "WorkspaceLost",
    message: "the job's workspace is unavailable",
  });
});

const losses: Record<string, Partial<RunStatus> & { phase: "Pending" | "Failed" }> = {
  "was deleted": { phase: "Failed", reason: "PodDeleted", message: "Pod p was deleted" },
  "was deleted, before another attempt": {
    phase: "Pending",
    reason: "HandedBack",
    message: "Pod p is draining; workspace W",
    attempts: [{ number: 1, pod: "p", reason: "PodDeleted" }],
  },
  "was evicted": { phase: "Failed", reason: "PodEvicted", message: "Pod p has ended: low on memory", assignedPod: "p" },
};

test.each(Object.entries(losses))(
  "a job whose Pod %s reports that, and names neither Pod nor workspace",
  (_, status) => {
    const world = new World({ a: job([step("one"), step("two")]) });
    world.pass();
    world.workspaceBecomes("a", bound);
    const workspace = world.child("a/one").spec.workspace?.name ?? "";
    world.becomes("a/one", { attempt: 1, ...status, message: String(status.message).replace("W", workspace) });
    const statusJson = JSON.stringify(world.run.status);
    expect(world.run.status?.jobs?.a?.steps?.[0]?.message).toMatch(/^the job's Pod (was|is|has)/);
    expect(statusJson).not.toMatch(/Pod p\b/);
    expect(statusJson).not.toContain(workspace);
  },
);

test("no Run of a job starts if a later step needs a missing artifact", () => {
  const world = new World({
    build: job([step("a")]),
    deploy: job([step("first"), step("then", "true", { artifacts: [{ from: "jobs.build.artifacts.x", path: "x" }] })], {
      needs: ["build"],
    }),
  });
  world.pass();
  world.succeeds("build/a", { artifactRefs: [artifact("y")] });
  expect(world.run.status?.jobs?.deploy).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
  expect(world.run.status?.jobs?.deploy?.message).toContain(
    'step "then" needs artifact "x" from job "build", which did not produce it (available artifacts: y)',
  );
  expect([...world.runs.keys()].filter((name) => name.includes("-deploy-"))).toEqual([]);
});

test("a Run with the same name and another owner is never adopted, and the next name is tried", () => {
  const world = new World({ a: job([step("one")]) });
  world.crashBeforeEffects = true;
  world.pass();
  world.crashBeforeEffects = false;
  const taken = world.run.status?.jobs?.a?.steps?.[0]?.runName ?? "";
  world.runs.set(taken, { kind: "foreign" });
  world.pass();
  const step0 = world.run.status?.jobs?.a?.steps?.[0];
  expect(step0).toMatchObject({ phase: "Running", collision: 1 });
  expect(step0?.runName).not.toBe(taken);
  world.succeeds("a/one");
  expect(world.run.status?.phase).toBe("Succeeded");
});

test("a workspace with the same name and another owner is never adopted either", () => {
  const world = new World({ a: job([step("one")]) });
  world.crashBeforeEffects = true;
  world.pass();
  world.crashBeforeEffects = false;
  const probe = new World({ a: job([step("one")]) });
  probe.pass();
  const [name = ""] = probe.workspaces.keys();
  world.workspaces.set(name, { kind: "foreign" });
  world.pass();
  expect(world.run.status?.jobs?.a?.collision).toBe(1);
  expect(world.child("a/one").spec.workspace?.name).not.toBe(name);
});

test.each(["absent", "foreign"] as const)("a used workspace that is now %s ends the job as lost", (kind) => {
  const world = new World({ a: job([step("one"), step("two")]) });
  world.pass();
  world.becomes("a/one", { phase: "Running", attempt: 1 });
  const [name = ""] = world.workspaces.keys();
  world.workspaces.set(name, { kind });
  world.pass();
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Running" });
  expect(world.run.status?.jobs?.a?.collision).toBeUndefined();
  expect(world.created.filter((each) => each === name)).toHaveLength(1);
  world.succeeds("a/one");
  world.pass();
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("exceeding a job's artifact limit fails the step that produced them, and reports the count", () => {
  const world = new World({ a: job([step("one"), step("two"), step("three"), step("four")]) });
  world.pass();
  const refs = (from: number) => Array.from({ length: 32 }, (_, n) => artifact(`f${from + n}`));
  world.succeeds("a/one", { artifactRefs: refs(0) });
  world.succeeds("a/two", { artifactRefs: refs(32) });
  world.succeeds("a/three", { artifactRefs: refs(16) });
  expect(Object.keys(world.run.status?.jobs?.a?.artifacts ?? {})).toHaveLength(64);
  world.succeeds("a/four", { artifactRefs: [artifact("one-more")] });
  const failed = world.run.status?.jobs?.a?.steps?.[3];
  expect(failed).toMatchObject({ phase: "Failed", reason: "ArtifactInvalid" });
  expect(failed?.message).toContain("65 distinct artifacts");
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "StepFailed" });
});

test("a child that the API server rejects fails its step with the server's response", () => {
  const world = new World({ a: job([step("one")]) });
  world.crashBeforeEffects = true;
  world.pass();
  world.refused.set(world.run.status?.jobs?.a?.steps?.[0]?.runName ?? "", "exceeded quota");
  world.pass();
  expect(world.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ reason: "ChildRefused", message: "exceeded quota" });
});

test("a workspace that is lost before the first claim is replaced, and no attempt is spent", () => {
  const world = new World({ a: job([step("one"), step("two")]) });
  world.pass();
  const before = world.child("a/one");
  const effects = world.workspaceBecomes("a", lost);
  expect(effects.map(({ type }) => type)).toEqual(["createWorkspace", "deleteRun", "createRun"]);
  const after = world.child("a/one");
  expect(after.metadata.name).not.toBe(before.metadata.name);
  expect(after.spec.workspace?.name).not.toBe(before.spec.workspace?.name);
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Running", attempt: 1 });
  expect(world.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ attempt: 1 });
});

const gone: Record<string, Found<PersistentWorkspace> | PersistentWorkspaceStatus> = {
  "is being deleted": { ...bound, phase: "Released" },
  "has another owner now": { kind: "foreign" },
};

function makeGone(world: World, what: Found<PersistentWorkspace> | PersistentWorkspaceStatus): readonly Effect[] {
  if ("phase" in what) return world.workspaceBecomes("a", what);
  for (const name of world.workspaces.keys()) world.workspaces.set(name, what);
  return world.pass();
}

test.each(Object.entries(gone))(
  "a workspace that %s before the first claim is replaced together with its Run",
  (_, what) => {
    const world = new World({ a: job([step("one"), step("two")]) });
    world.pass();
    const before = world.child("a/one");
    makeGone(world, what);
    const after = world.child("a/one");
    expect(after.metadata.name).not.toBe(before.metadata.name);
    expect(after.spec.workspace?.name).not.toBe(before.spec.workspace?.name);
    expect([...world.runs.keys()]).toEqual([after.metadata.name]);
    expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Running", attempt: 1 });
  },
);

test.each(Object.entries({ ...gone, "was deleted": { kind: "absent" } as const }))(
  "a later step does not wait forever for a workspace that %s",
  (_, what) => {
    const world = new World({ a: job([step("one"), step("two")]) });
    world.pass();
    world.succeeds("a/one");
    makeGone(world, what);
    expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  },
);

test("a step whose job has no name left for a workspace gets no further Run", () => {
  const world = new World({ a: job([step("one")]) });
  world.pass();
  const run = world.child("a/one").metadata.name;
  const { a } = world.run.status?.jobs ?? {};
  if (a === undefined) throw new Error("no job");
  a.collision = 100;
  const workspace = childWorkspace({
    owner: world.run,
    job: { id: "a", runsOn: "bash" },
    jobAttempt: 1,
    collision: 100,
  });
  world.workspaces.set(workspace.metadata.name, { kind: "owned", object: { ...withUid(workspace), status: lost } });
  world.pass();
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Stopping", reason: "WorkspaceLost" });
  expect([...world.runs.keys()]).toEqual([run]);
  expect(world.cancelled).toEqual([run]);
});

test("a workspace lost between two steps fails the job", () => {
  const world = new World({ a: job([step("one"), step("two")]) });
  world.pass();
  world.becomes("a/one", { phase: "Running", attempt: 1 });
  world.workspaceBecomes("a", lost);
  expect(world.phases()).toBe("Running, a Running(Running Waiting)");
  world.succeeds("a/one");
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  expect(world.run.status).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("losing the workspace while a later step waits for capacity fails the job and ends its Run", () => {
  const world = new World({ a: job([step("one"), step("two")]) });
  world.pass();
  world.succeeds("a/one");
  const waiting = world.child("a/two").metadata.name;
  world.workspaceBecomes("a", lost);
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  const { abandoned } = followUps(world.seen(), world.run.status ?? { phase: "Pending" });
  expect(abandoned.map(({ metadata }) => metadata.name)).toEqual([waiting]);
});

test("a gate whose message cannot be evaluated fails instead of prompting", () => {
  const ask = { name: "ask", suspend: { message: "is ${{ steps.one.outputs.tag }} good?" } };
  const world = new World({ a: job([step("one"), ask]) });
  world.pass();
  world.succeeds("a/one");
  expect(world.run.status?.jobs?.a?.steps?.[1]).toMatchObject({
    phase: "Failed",
    reason: "ExpressionFailed",
    message: expect.stringMatching(/^message: .*has no "tag"/),
  });
});

test("losing the workspace at a gate fails the job and closes the gate", () => {
  const world = new World({ a: job([step("one"), { name: "ask", suspend: {} }, step("two")]) });
  world.pass();
  world.succeeds("a/one");
  expect(world.phases()).toBe("Running, a Suspended(Succeeded Suspended Waiting)");
  world.workspaceBecomes("a", lost);
  expect(world.phases()).toBe("Failed, a Failed(Succeeded Cancelled Skipped)");
  const why = { reason: "WorkspaceLost", message: "the job's Pod was lost, along with its files" };
  expect(world.run.status?.jobs?.a).toMatchObject(why);
  expect(world.run.status?.reason).toBe("WorkspaceLost");
});

test.each([
  ["nothing has written files", [{ name: "ask", suspend: {} }, step("two")]],
  ["nothing needs them", [step("one"), { name: "ask", suspend: {} }]],
])("a gate keeps waiting when the job's files are lost and %s", (_, steps) => {
  const world = new World({ a: { "runs-on": "bash", steps } });
  world.pass();
  if (steps[0]?.name === "one") world.succeeds("a/one");
  world.workspaceBecomes("a", lost);
  expect(world.run.status?.jobs?.a?.phase).toBe("Suspended");
});

test("the last step may finish although its workspace is lost", () => {
  const world = new World({ a: job([step("one")]) });
  world.pass();
  world.becomes("a/one", { phase: "Running", attempt: 1 });
  world.workspaceBecomes("a", lost);
  world.succeeds("a/one");
  expect(world.run.status?.phase).toBe("Succeeded");
});

test("a job that is waiting for its workspace appears as a condition without binding details", () => {
  const world = new World({ a: job([step("one")]) });
  world.pass();
  world.workspaceBecomes("a", {
    phase: "Pending",
    reason: "NoReadyRuntimePods",
    message: "Runtime bash has no ready Pod",
  });
  expect(world.run.status?.conditions).toMatchObject([
    { type: "WorkspaceReady", status: "False", reason: "WorkspaceCapacity" },
  ]);
  world.workspaceBecomes("a", { phase: "Pending", reason: "RuntimeNotFound", message: "there is no Runtime bash" });
  expect(world.run.status).toMatchObject({
    conditions: [{ type: "WorkspaceReady", status: "False", reason: "RuntimeNotFound" }],
    waiting: { reason: "RuntimeNotFound", message: "job a is waiting for a workspace: there is no Runtime bash" },
  });
  world.workspaceBecomes("a", bound);
  expect(world.run.status?.waiting).toBeUndefined();
  expect(world.run.status?.conditions).toMatchObject([{ type: "WorkspaceReady", status: "True" }]);
  expect(JSON.stringify(world.run.status)).not.toMatch(/boundPod|workspace\/persistent/);
});

test("parallelism limits the running jobs, and a freed slot is reused in the same pass", () => {
  const world = new World({ a: job([step("one")]), b: job([step("one")]), c: job([step("one")]) }, { parallelism: 2 });
  world.pass();
  expect(world.phases()).toBe("Running, a Running(Running), b Running(Running), c Queued(Waiting)");
  world.succeeds("a/one");
  expect(world.phases()).toBe("Running, a Succeeded(Succeeded), b Running(Running), c Running(Running)");
});

test("a timed-out run stops running jobs, skips the rest, and ends when nothing is running", () => {
  const world = new World(
    { a: job([step("one"), step("two")]), b: job([step("x")], { needs: ["a"] }) },
    { timeout: "10s" },
  );
  world.pass();
  world.now = start + 10_000;
  world.pass();
  expect(world.phases()).toBe("Stopping, a Stopping(Stopping Waiting), b Skipped");
  expect(world.cancelled).toEqual([world.child("a/one").metadata.name]);
  world.becomes("a/one", { phase: "Cancelled", reason: "Cancelled", message: "cancelled" });
  expect(world.phases()).toBe("Failed, a Cancelled(Cancelled Skipped), b Skipped");
  expect(world.run.status).toMatchObject({ reason: "TimedOut" });
});

/** Adds a finished job that leaves 768 KiB of the status. */
function fillStatus(world: World): void {
  const filler = { phase: "Succeeded", matrix: { text: "x".repeat(maxStatusBytes - 768 * 1024) } } as const;
  const { status = expect.unreachable() } = world.run;
  world.run = { ...world.run, status: { ...status, jobs: { ...status.jobs, filler } } };
}

test("outputs that would overflow the status fail the step", () => {
  const jobs = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")])]));
  const world = new World(jobs);
  world.pass();
  fillStatus(world);
  const outputs = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`k${n}`, "x".repeat(1000)]));
  for (let n = 0; n < 20; n++) world.succeeds(`j${n}/s`, { outputs });
  expect(JSON.stringify(world.run.status).length).toBeLessThan(maxStatusBytes);
  expect(world.run.status?.jobs?.j19?.steps?.[0]).toMatchObject({ phase: "Failed", reason: "OutputsTooLarge" });
  expect(world.run.status?.jobs?.j0?.phase).toBe("Succeeded");
});

test("oversized outputs of a failed Run are omitted and mentioned, and its failure stays the reason", () => {
  const jobs = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")])]));
  const world = new World(jobs);
  world.pass();
  fillStatus(world);
  const outputs = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`k${n}`, "x".repeat(1000)]));
  const failed = { phase: "Failed", reason: "ExitNonZero", message: "exit code 1", exitCode: 1, outputs } as const;
  for (let n = 0; n < 20; n++) world.becomes(`j${n}/s`, failed);
  expect(JSON.stringify(world.run.status).length).toBeLessThan(maxStatusBytes);
  expect(world.run.status?.jobs?.j0?.steps?.[0]).toMatchObject({ phase: "Failed", message: "exit code 1", outputs });
  const last = world.run.status?.jobs?.j19?.steps?.[0];
  expect(last).toMatchObject({ phase: "Failed", reason: "ExitNonZero", exitCode: 1 });
  expect(last).not.toHaveProperty("outputs");
  expect(last?.message).toMatch(
    /^exit code 1; the outputs of Run .* would exceed the size limit of the WorkflowRun's status$/,
  );
});

test("the failure messages of hundreds of steps do not overflow the status", () => {
  const steps = Array.from({ length: 8 }, (_, n) => step(`s${n}`, "false", { "continue-on-error": true }));
  const world = new World(Object.fromEntries(Array.from({ length: 40 }, (_, n) => [`j${n}`, job(steps)])));
  world.pass();
  const message = `exit code 1: ${"no such file\n".repeat(300)}`;
  for (const { name } of steps) {
    for (const id of Object.keys(world.run.spec.jobs ?? {})) {
      const failed = { phase: "Failed", reason: "ExitNonZero", message, exitCode: 1 } as const;
      world.change(world.child(`${id}/${name}`).metadata.name, (run) => ({ ...run, status: failed }));
    }
    world.pass();
  }
  expect(world.run.status?.phase).toBe("Succeeded");
  expect(JSON.stringify(world.run.status).length).toBeLessThan(780 * 1024);
  expect(world.run.status?.jobs?.j0?.steps?.[0]?.message).toBe(message);
  expect(world.run.status?.jobs?.j39?.steps?.[7]?.message).toBe("exit code 1: no such file");
});

const bytesOf = (value: unknown) => Buffer.byteLength(JSON.stringify(value));

test("outputs are measured in bytes, as the API server stores them", () => {
  const world = new World(Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")])])));
  world.pass();
  fillStatus(world);
  const outputs = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`k${n}`, "語".repeat(330)]));
  for (let n = 0; n < 20; n++) world.succeeds(`j${n}/s`, { outputs });
  expect(bytesOf(world.run.status)).toBeLessThan(maxStatusBytes + 12 * 1024);
  expect(world.run.status?.jobs?.j0?.phase).toBe("Succeeded");
  expect(world.run.status?.jobs?.j19?.steps?.[0]).toMatchObject({ phase: "Failed", reason: "OutputsTooLarge" });
});

test("the full stop message appears in the status only once, however many steps there are", () => {
  const steps = Array.from({ length: 40 }, (_, n) => step(`s${n}`));
  const world = new World(Object.fromEntries(Array.from({ length: 25 }, (_, n) => [`j${n}`, job(steps)])));
  world.pass();
  const message = `stopped by WorkflowAction stop-1: ${"理由".repeat(512)}`;
  world.run = { ...world.run, status: { ...world.run.status, phase: "Stopping", reason: "Stopped", message } };
  world.pass();
  for (const found of [...world.runs.values()]) {
    if (found.kind !== "owned") continue;
    const cancelled = { phase: "Cancelled", reason: "Cancelled", message: "cancelled" } as const;
    world.change(found.object.metadata.name, (run) => ({ ...run, status: cancelled }));
  }
  world.pass();
  expect(world.run.status).toMatchObject({ phase: "Failed", reason: "Stopped", message });
  expect(world.run.status?.jobs?.j0?.message).toMatch(/^stopped by WorkflowAction stop-1: 理由.*…$/);
  expect(world.run.status?.jobs?.j0?.steps?.[1]?.message).toMatch(/^stopped by WorkflowAction stop-1: 理由.*…$/);
  expect(bytesOf(world.run.status)).toBeLessThan(650 * 1024);
});

/** Jobs with one small step, whose own outputs have the maximum size. */
const manifold = (more: Partial<JobSpec> = {}) => {
  const outputs = Object.fromEntries(Array.from({ length: 63 }, (_, n) => [`o${n}`, "${{ steps.s.outputs.k }}"]));
  return Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")], { outputs, ...more })]));
};

test("job outputs that would overflow the status fail the job", () => {
  const world = new World(manifold());
  world.pass();
  fillStatus(world);
  for (let n = 0; n < 20; n++) world.succeeds(`j${n}/s`, { outputs: { k: "x".repeat(1000) } });
  // No space is reserved for reasons and messages.
  expect(JSON.stringify(world.run.status).length).toBeLessThan(maxStatusBytes + 12 * 1024);
  expect(world.run.status?.jobs?.j0?.phase).toBe("Succeeded");
  const statusJson = Object.values(world.run.status?.jobs ?? {}).find(({ reason }) => reason === "OutputsTooLarge");
  expect(statusJson).toMatchObject({
    phase: "Failed",
    message: "the outputs would exceed the size limit of the WorkflowRun's status",
  });
});

test("oversized outputs of a failed job are omitted", () => {
  const world = new World(manifold());
  world.pass();
  fillStatus(world);
  for (let n = 0; n < 20; n++)
    world.becomes(`j${n}/s`, { phase: "Failed", reason: "ExitNonZero", exitCode: 1, outputs: { k: "x".repeat(1000) } });
  // No space is reserved for reasons and messages.
  expect(JSON.stringify(world.run.status).length).toBeLessThan(maxStatusBytes + 12 * 1024);
  expect(world.run.status?.jobs?.j0?.outputs?.o0).toHaveLength(1000);
  expect(world.run.status?.jobs?.j19).toMatchObject({ phase: "Failed", reason: "StepFailed" });
  expect(world.run.status?.jobs?.j19).not.toHaveProperty("outputs");
});

test("an invalid graph fails the run with the path of the field", () => {
  const world = new World({ a: job([step("one")], { needs: ["b"] }) });
  world.pass();
  expect(world.run.status).toMatchObject({ phase: "Failed", reason: "InvalidWorkflow" });
  expect(world.run.status?.message).toContain("spec.jobs.a.needs[0]");
});

test("a job that must end does not wait for a Run that cannot be created", () => {
  const world = new World({ a: job([step("one"), step("two")]) }, { timeout: "1m" });
  world.crashBeforeEffects = true;
  world.pass();
  world.runtimes.clear();
  world.now = start + 61_000;
  const effects = world.pass();
  expect(effects.map(({ type }) => type)).not.toContain("createRun");
  world.pass();
  expect(world.run.status).toMatchObject({ phase: "Failed", reason: "TimedOut" });
  expect(world.phases()).toBe("Failed, a Cancelled(Cancelled Skipped)");
});

test("a step whose Run was never created does not wait for a Runtime that was deleted with the files", () => {
  const world = new World({ a: job([step("one"), step("two")]) });
  world.pass();
  world.crashBeforeEffects = true;
  world.succeeds("a/one");
  world.runtimes.clear();
  world.workspaceBecomes("a", lost);
  expect(world.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test.each(["while it waits", "after it", "before the next Run is created"])(
  "a gate leaves no files, so a workspace that is lost %s is replaced for the first script",
  (when) => {
    const world = new World({ a: job([{ name: "ask", suspend: { duration: "1h" } }, step("one")]) });
    world.pass();
    const [first] = world.workspaces.keys();
    if (when === "while it waits") world.workspaceBecomes("a", lost);
    world.now += 3_600_000;
    world.crashBeforeEffects = when === "before the next Run is created";
    world.pass();
    world.crashBeforeEffects = false;
    if (when !== "while it waits") world.workspaceBecomes("a", lost);
    expect(world.phases()).toBe("Running, a Running(Succeeded Running)");
    expect(world.child("a/one").spec.workspace?.name).not.toBe(first);
  },
);
