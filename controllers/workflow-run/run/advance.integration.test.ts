import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { PersistentWorkspace, PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { withUid } from "#kube/testing/with-uid.ts";
import { timestamp } from "#util/time.ts";
import { childWorkspace } from "#workflows/children/workspace.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { maxStatusBytes } from "#workflows/runs/status-budget.ts";
import { followUps } from "../children/follow-ups.ts";
import { workflowRunChild } from "../job/call.ts";
import { storedJobContext } from "../job/context.ts";
import { runtimeNameOf } from "../job/workspace.ts";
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
class Fixture {
  now = start;
  run: WorkflowRun;
  readonly runs = new Map<string, Found<Run>>();
  readonly workspaces = new Map<string, Found<PersistentWorkspace>>();
  readonly children = new Map<string, Found<WorkflowRun>>();
  readonly runtimes = new Map<string, Runtime>();
  readonly rejections = new Map<string, string>();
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

  observe(): ObservedState {
    const compiled = compileWorkflow({ jobs: this.run.spec.jobs ?? {} });
    return {
      run: this.run,
      graph: { kind: "plan", compiled, inputs: {} },
      runs: this.runs,
      workspaces: this.workspaces,
      children: this.children,
      runtimeOf: (name) => this.runtimes.get(name),
      waitingBelow: () => [],
      inbox: { pending: [], reported: [] },
      rejections: this.rejections,
      firstSeenTimes: this.firstSeenTimes,
    };
  }

  /** Runs one pass and returns its effects. */
  pass(): readonly Effect[] {
    const observed = this.observe();
    const { status, changed, effects } = advance(observed, this.now);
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

    const context = storedJobContext({ ...this.observe(), ...reconcileTime(this.now) }, effect.job);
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
        this.change(effect.runName, (run) => ({
          ...run,
          metadata: {
            ...run.metadata,
            annotations: { ...run.metadata.annotations, [annotations.cancelledByOwner]: "true" },
          },
          spec: { ...run.spec, termination: { mode: "Immediate" } },
        }));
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
    const runName = this.run.status?.jobs?.[jobId]?.steps?.find((step) => step.name === name)?.runName ?? "";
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
      return `${id} ${phase}${steps.length === 0 ? "" : `(${steps.map((step) => step.phase).join(" ")})`}`;
    });
    return [this.run.status?.phase, ...jobs].join(", ");
  }
}

const demo = () =>
  new Fixture({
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
  const fixture = demo();
  fixture.pass();
  expect(fixture.phases()).toBe("Running, build Running(Running Waiting Waiting), deploy Waiting");
  fixture.succeeds("build/checkout");
  fixture.succeeds("build/test", { outputs: { tests: "passed" } });
  expect(fixture.phases()).toBe("Running, build Running(Succeeded Succeeded Running), deploy Waiting");
  fixture.succeeds("build/package", { artifactRefs: [artifact("dist.tgz")] });
  expect(fixture.phases()).toBe("Running, build Succeeded(Succeeded Succeeded Succeeded), deploy Running(Running)");
  expect(fixture.run.status?.jobs?.build).toMatchObject({
    outputs: { tests: "passed" },
    artifacts: { "dist.tgz": { name: "dist.tgz" } },
  });
  expect(fixture.child("deploy/verify").spec.artifactInputs).toEqual([{ ref: artifact("dist.tgz"), path: "dist.tgz" }]);
  fixture.succeeds("deploy/verify");
  expect(fixture.run.status).toMatchObject({ phase: "Succeeded", progress: "2/2" });
  expect(fixture.writes).toBe(5);
});

test("a job's steps share one workspace, each job has its own, and neither has a TTL while running", () => {
  const fixture = demo();
  fixture.pass();
  const first = fixture.child("build/checkout").spec.workspace?.name;
  fixture.succeeds("build/checkout");
  expect(fixture.child("build/test").spec.workspace?.name).toBe(first);
  fixture.succeeds("build/test", { outputs: { tests: "passed" } });
  fixture.succeeds("build/package", { artifactRefs: [artifact("dist.tgz")] });
  expect(fixture.child("deploy/verify").spec.workspace?.name).not.toBe(first);
  expect([...fixture.workspaces.values()].map((found) => found.kind === "owned" && found.object.spec)).toEqual([
    { runtime: "bash", mode: "RuntimePodLocal", bindingMode: "WaitForFirstRun", cleanupPolicy: "DeleteAfterTTL" },
    { runtime: "bash", mode: "RuntimePodLocal", bindingMode: "WaitForFirstRun", cleanupPolicy: "DeleteAfterTTL" },
  ]);
});

test("a workspace gets its TTL when its job ends, not before", () => {
  const fixture = demo();
  fixture.pass();
  const unneeded = () => followUps(fixture.observe(), fixture.run.status ?? { phase: "Pending" }).unneeded.length;
  expect(unneeded()).toBe(0);
  fixture.becomes("build/checkout", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1" });
  expect(unneeded()).toBe(1);
});

test("a new attempt gets a separate workspace, and the previous workspace gets its TTL", () => {
  const fixture = new Fixture({ a: job([step("one")], { retry: { attempts: 2 } }) });
  fixture.pass();
  const first = fixture.child("a/one").spec.workspace?.name;
  fixture.becomes("a/one", { phase: "Failed", attempt: 1, reason: "ExitNonZero", message: "exit code 1" });
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Queued", attempt: 2, reason: "BackingOff" });
  const unneeded = followUps(fixture.observe(), fixture.run.status ?? { phase: "Pending" }).unneeded;
  expect(unneeded.map(({ metadata }) => metadata.name)).toEqual([first]);
  fixture.now += 60_000;
  fixture.pass();
  expect(fixture.child("a/one").spec.workspace?.name).not.toBe(first);
});

test("a missing artifact fails the job immediately, and the message lists the available artifacts", () => {
  const fixture = demo();
  fixture.pass();
  fixture.succeeds("build/checkout");
  fixture.succeeds("build/test", { outputs: { tests: "passed" } });
  fixture.succeeds("build/package", { artifactRefs: [artifact("other.tgz"), artifact("report.xml")] });
  const { deploy } = fixture.run.status?.jobs ?? {};
  expect(deploy).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
  expect(deploy?.message).toContain("other.tgz and report.xml");
  expect(fixture.run.status).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
});

test("if several steps write an artifact with the same name, the last one wins", () => {
  const fixture = new Fixture({ build: job([step("a"), step("b")]) });
  fixture.pass();
  fixture.succeeds("build/a", { artifactRefs: [artifact("x", "first")] });
  fixture.succeeds("build/b", { artifactRefs: [artifact("x", "second")] });
  expect(fixture.run.status?.jobs?.build?.artifacts?.x?.location.filesystem?.path).toBe("runs/second/artifacts/x");
});

test("Runtimes without a shared store fail the consumer before its Run is created", () => {
  const fixture = new Fixture({
    build: job([step("a")]),
    deploy: job([step("b", "true", { artifacts: [{ from: "jobs.build.artifacts.x", path: "x" }] })], {
      needs: ["build"],
      "runs-on": "other",
    }),
  });
  fixture.addRuntime("other");
  fixture.pass();
  fixture.succeeds("build/a", { artifactRefs: [artifact("x")] });
  expect(fixture.run.status?.jobs?.deploy).toMatchObject({ phase: "Failed", reason: "ArtifactStoreMismatch" });
});

test("a failed step ends its job and skips its dependents, while independent jobs continue", () => {
  const fixture = new Fixture({
    a: job([step("one"), step("two")]),
    b: job([step("one")], { needs: ["a"] }),
    c: job([step("one")], { needs: ["b"] }),
    d: job([step("one")]),
  });
  fixture.pass();
  fixture.becomes("a/one", { phase: "Failed", reason: "ExitNonZero", message: "exit code 7", exitCode: 7 });
  expect(fixture.phases()).toBe("Running, a Failed(Failed Skipped), b Skipped, c Skipped, d Running(Running)");
  fixture.succeeds("d/one");
  expect(fixture.run.status).toMatchObject({ phase: "Failed", reason: "JobFailed" });
  expect(fixture.run.status?.jobs?.a).toMatchObject({ reason: "StepFailed" });
  expect(fixture.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ reason: "ExitNonZero", exitCode: 7 });
});

test("a job is evaluated only after all of its dependencies have ended, so cleanup jobs run last", () => {
  const fixture = new Fixture({
    unit: job([step("one")]),
    e2e: job([step("one")]),
    report: job([step("one")], { needs: ["unit", "e2e"] }),
    teardown: job([step("one")], { needs: ["report"], if: "always()" }),
  });
  fixture.pass();
  fixture.becomes("unit/one", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1", exitCode: 1 });
  expect(fixture.phases()).toBe("Running, unit Failed(Failed), e2e Running(Running), report Waiting, teardown Waiting");
  fixture.succeeds("e2e/one");
  expect(fixture.phases()).toBe(
    "Running, unit Failed(Failed), e2e Succeeded(Succeeded), report Skipped, teardown Running(Running)",
  );
});

test("continue-on-error covers an expression that has no value", () => {
  const fixture = new Fixture({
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
  fixture.pass();
  fixture.succeeds("a/one");
  expect(fixture.phases()).toBe("Running, a Running(Succeeded Failed Failed Running)");
  fixture.succeeds("a/four");
  expect(fixture.run.status?.phase).toBe("Succeeded");
});

test("an output that a skipped or failed step may never have written is an empty string", () => {
  const fixture = new Fixture({
    a: job([step("one", "true", { if: "false" }), step("two", "false", { "continue-on-error": true })], {
      outputs: { tag: "<${{ steps.one.outputs.tag }}>", id: "${{ steps.two.outputs.id }}" },
    }),
    b: job([step("show", "echo ${{ needs.a.outputs.tag }}")], { needs: ["a"] }),
  });
  fixture.pass();
  fixture.becomes("a/two", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1", exitCode: 1 });
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Succeeded", outputs: { tag: "<>", id: "" } });
  expect(fixture.child("b/show").spec.env?.map(({ value }) => value)).toEqual(["<>"]);
});

test("a final job can see why the run did not succeed", () => {
  const fixture = new Fixture({
    a: job([step("one")]),
    b: job([step("one")]),
    tell: job([step("say", 'echo "${{ run.reason }}: ${{ run.message }}"')], { needs: ["a", "b"], if: "always()" }),
  });
  fixture.pass();
  fixture.becomes("a/one", { phase: "Failed", reason: "ExitNonZero", message: "exit code 7", exitCode: 7 });
  fixture.succeeds("b/one");
  expect(fixture.child("tell/say").spec.env?.map(({ value }) => value)).toEqual([
    "JobFailed",
    "exit code 7 (ExitNonZero in step one of job a)",
  ]);
});

test("an artifact's name may depend on the matrix", () => {
  const store = { strategy: { matrix: { os: ["linux", "mac"] } } };
  const fixture = new Fixture({
    build: job([step("one")], store),
    test: job(
      [step("one", "true", { artifacts: [{ from: "jobs.build.artifacts.app-${{ matrix.os }}", path: "app" }] })],
      {
        needs: ["build"],
        ...store,
      },
    ),
  });
  fixture.pass();
  fixture.succeeds("build.0/one", { artifactRefs: [artifact("app-linux")] });
  fixture.succeeds("build.1/one", { artifactRefs: [artifact("app-mac")] });
  const taken = ["test.0/one", "test.1/one"].map((path) => fixture.child(path).spec.artifactInputs?.[0]?.ref.name);
  expect(taken).toEqual(["app-linux", "app-mac"]);
});

test("a value that only some matrix combinations have is otherwise an empty string", () => {
  const matrix = { os: ["a", "b"], include: [{ os: "a", flags: "-x", deep: { one: 1 } }] };
  const fixture = new Fixture({
    t: job([step("one", 'echo "<${{ matrix.flags }}>" "<${{ matrix.deep.one }}>"')], { strategy: { matrix } }),
  });
  fixture.pass();
  const envValues = ["t.0/one", "t.1/one"].map((path) => fixture.child(path).spec.env?.map(({ value }) => value));
  expect(envValues).toEqual([
    ["-x", "1"],
    ["", ""],
  ]);
});

test("values from earlier steps and jobs reach a script as environment variables, never as text", () => {
  const fixture = new Fixture({
    a: job([step("one"), step("two", 'echo "${{ steps.one.outputs.tag }}"')], {
      outputs: { tag: "${{ steps.one.outputs.tag }}" },
    }),
    b: job([step("show", "echo ${{ needs.a.outputs.tag }}")], { needs: ["a"] }),
  });
  fixture.pass();
  const injection = "v1; rm -rf / $(reboot)";
  fixture.succeeds("a/one", { outputs: { tag: injection } });
  const two = fixture.child("a/two").spec;
  expect(two.source?.inline).not.toContain("rm -rf");
  expect(two.env?.map(({ value }) => value)).toEqual([injection]);
  fixture.succeeds("a/two");
  expect(fixture.child("b/show").spec.env?.map(({ value }) => value)).toEqual([injection]);
});

test("a missing output fails the step that needs it, and the message names the output", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two", "echo ${{ steps.one.outputs.tag }}")]) });
  fixture.pass();
  fixture.succeeds("a/one");
  expect(fixture.run.status?.jobs?.a?.steps?.[1]).toMatchObject({ phase: "Failed", reason: "ExpressionFailed" });
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "ExpressionFailed" });
});

test("a crash before the children were created is repaired by the next pass", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.crashBeforeEffects = true;
  fixture.pass();
  expect(fixture.created).toEqual([]);
  fixture.crashBeforeEffects = false;
  fixture.pass();
  expect(fixture.created).toHaveLength(2);
  fixture.succeeds("a/one");
  expect(fixture.run.status?.phase).toBe("Succeeded");
});

test("a pass that finds nothing new writes nothing and does nothing", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.pass();
  const { writes } = fixture;
  expect(fixture.pass()).toEqual([]);
  expect(fixture.writes).toBe(writes);
});

test("deleting an observed child Run fails its step instead of hanging", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.pass();
  const run = fixture.child("a/one");
  fixture.firstSeenTimes.set(run.metadata.uid, start);
  fixture.now = start + 2000;
  fixture.becomes("a/one", { phase: "Running", attempt: 1, startTime: timestamp(start) });
  expect(fixture.run.status?.jobs?.a?.steps?.[0]?.startTime).toBe(timestamp(start));
  fixture.runs.delete(run.metadata.name);
  fixture.pass();
  expect(fixture.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ phase: "Failed", reason: "ChildDeleted" });
  expect(fixture.run.status?.phase).toBe("Failed");
});

const waits: Record<string, { readonly status: Partial<RunStatus>; readonly expectedMessage: string }> = {
  "capacity on its Runtime": {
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
    const fixture = new Fixture({ a: job([step("one")]) });
    fixture.pass();
    fixture.becomes("a/one", { phase: "Pending", ...status });
    expect(fixture.run.status?.jobs?.a?.steps?.[0]).toMatchObject({
      phase: "Running",
      reason: status.reason,
      message: expectedMessage,
    });
  },
);

test("a step whose Run lost its workspace reports that, and names neither Pod nor workspace", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.pass();
  const message = "workspace w is not bound to this Pod; its files are gone";
  fixture.becomes("a/one", { phase: "Failed", attempt: 1, reason: "WorkspaceLost", message });
  expect(fixture.run.status?.jobs?.a?.steps?.[0]).toMatchObject({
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
    const fixture = new Fixture({ a: job([step("one"), step("two")]) });
    fixture.pass();
    fixture.workspaceBecomes("a", bound);
    const workspace = fixture.child("a/one").spec.workspace?.name ?? "";
    fixture.becomes("a/one", { attempt: 1, ...status, message: String(status.message).replace("W", workspace) });
    const statusJson = JSON.stringify(fixture.run.status);
    expect(fixture.run.status?.jobs?.a?.steps?.[0]?.message).toMatch(/^the job's Pod (was|is|has)/);
    expect(statusJson).not.toMatch(/Pod p\b/);
    expect(statusJson).not.toContain(workspace);
  },
);

test("no Run of a job starts if a later step needs a missing artifact", () => {
  const fixture = new Fixture({
    build: job([step("a")]),
    deploy: job([step("first"), step("then", "true", { artifacts: [{ from: "jobs.build.artifacts.x", path: "x" }] })], {
      needs: ["build"],
    }),
  });
  fixture.pass();
  fixture.succeeds("build/a", { artifactRefs: [artifact("y")] });
  expect(fixture.run.status?.jobs?.deploy).toMatchObject({ phase: "Failed", reason: "ArtifactMissing" });
  expect(fixture.run.status?.jobs?.deploy?.message).toContain(
    'step "then" needs artifact "x" from job "build", which did not produce it (available artifacts: y)',
  );
  expect([...fixture.runs.keys()].filter((name) => name.includes("-deploy-"))).toEqual([]);
});

test("a Run with the same name and another owner is never adopted, and the next name is tried", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.crashBeforeEffects = true;
  fixture.pass();
  fixture.crashBeforeEffects = false;
  const taken = fixture.run.status?.jobs?.a?.steps?.[0]?.runName ?? "";
  fixture.runs.set(taken, { kind: "foreign" });
  fixture.pass();
  const step0 = fixture.run.status?.jobs?.a?.steps?.[0];
  expect(step0).toMatchObject({ phase: "Running", collision: 1 });
  expect(step0?.runName).not.toBe(taken);
  fixture.succeeds("a/one");
  expect(fixture.run.status?.phase).toBe("Succeeded");
});

test("a workspace with the same name and another owner is never adopted either", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.crashBeforeEffects = true;
  fixture.pass();
  fixture.crashBeforeEffects = false;
  const probe = new Fixture({ a: job([step("one")]) });
  probe.pass();
  const [name = ""] = probe.workspaces.keys();
  fixture.workspaces.set(name, { kind: "foreign" });
  fixture.pass();
  expect(fixture.run.status?.jobs?.a?.collision).toBe(1);
  expect(fixture.child("a/one").spec.workspace?.name).not.toBe(name);
});

test.each(["absent", "foreign"] as const)("a used workspace that is now %s ends the job as lost", (kind) => {
  const fixture = new Fixture({ a: job([step("one"), step("two")]) });
  fixture.pass();
  fixture.becomes("a/one", { phase: "Running", attempt: 1 });
  const [name = ""] = fixture.workspaces.keys();
  fixture.workspaces.set(name, { kind });
  fixture.pass();
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Running" });
  expect(fixture.run.status?.jobs?.a?.collision).toBeUndefined();
  expect(fixture.created.filter((each) => each === name)).toHaveLength(1);
  fixture.succeeds("a/one");
  fixture.pass();
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("exceeding a job's artifact limit fails the step that produced them, and reports the count", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two"), step("three"), step("four")]) });
  fixture.pass();
  const refs = (from: number) => Array.from({ length: 32 }, (_, n) => artifact(`f${from + n}`));
  fixture.succeeds("a/one", { artifactRefs: refs(0) });
  fixture.succeeds("a/two", { artifactRefs: refs(32) });
  fixture.succeeds("a/three", { artifactRefs: refs(16) });
  expect(Object.keys(fixture.run.status?.jobs?.a?.artifacts ?? {})).toHaveLength(64);
  fixture.succeeds("a/four", { artifactRefs: [artifact("one-more")] });
  const failed = fixture.run.status?.jobs?.a?.steps?.[3];
  expect(failed).toMatchObject({ phase: "Failed", reason: "ArtifactInvalid" });
  expect(failed?.message).toContain("65 distinct artifacts");
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "StepFailed" });
});

test("a child that the API server rejects fails its step with the server's response", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.crashBeforeEffects = true;
  fixture.pass();
  fixture.rejections.set(fixture.run.status?.jobs?.a?.steps?.[0]?.runName ?? "", "exceeded quota");
  fixture.pass();
  expect(fixture.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ reason: "ChildRefused", message: "exceeded quota" });
});

test("a workspace that is lost before the first claim is replaced, and no attempt is spent", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two")]) });
  fixture.pass();
  const before = fixture.child("a/one");
  const effects = fixture.workspaceBecomes("a", lost);
  expect(effects.map(({ type }) => type)).toEqual(["createWorkspace", "deleteRun", "createRun"]);
  const after = fixture.child("a/one");
  expect(after.metadata.name).not.toBe(before.metadata.name);
  expect(after.spec.workspace?.name).not.toBe(before.spec.workspace?.name);
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Running", attempt: 1 });
  expect(fixture.run.status?.jobs?.a?.steps?.[0]).toMatchObject({ attempt: 1 });
});

const unavailable: Record<string, Found<PersistentWorkspace> | PersistentWorkspaceStatus> = {
  "is being deleted": { ...bound, phase: "Released" },
  "has another owner now": { kind: "foreign" },
};

function makeUnavailable(
  fixture: Fixture,
  state: Found<PersistentWorkspace> | PersistentWorkspaceStatus,
): readonly Effect[] {
  if ("phase" in state) return fixture.workspaceBecomes("a", state);

  for (const name of fixture.workspaces.keys()) fixture.workspaces.set(name, state);
  return fixture.pass();
}

test.each(Object.entries(unavailable))(
  "a workspace that %s before the first claim is replaced together with its Run",
  (_, state) => {
    const fixture = new Fixture({ a: job([step("one"), step("two")]) });
    fixture.pass();
    const before = fixture.child("a/one");
    makeUnavailable(fixture, state);
    const after = fixture.child("a/one");
    expect(after.metadata.name).not.toBe(before.metadata.name);
    expect(after.spec.workspace?.name).not.toBe(before.spec.workspace?.name);
    expect([...fixture.runs.keys()]).toEqual([after.metadata.name]);
    expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Running", attempt: 1 });
  },
);

test.each(Object.entries({ ...unavailable, "was deleted": { kind: "absent" } as const }))(
  "a later step does not wait forever for a workspace that %s",
  (_, state) => {
    const fixture = new Fixture({ a: job([step("one"), step("two")]) });
    fixture.pass();
    fixture.succeeds("a/one");
    makeUnavailable(fixture, state);
    expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  },
);

test("a step whose job has no name left for a workspace gets no further Run", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.pass();
  const run = fixture.child("a/one").metadata.name;
  const { a } = fixture.run.status?.jobs ?? {};
  if (a === undefined) throw new Error("no job");

  a.collision = 100;
  const workspace = childWorkspace({
    owner: fixture.run,
    job: { id: "a", runsOn: "bash" },
    jobAttempt: 1,
    collision: 100,
  });
  fixture.workspaces.set(workspace.metadata.name, { kind: "owned", object: { ...withUid(workspace), status: lost } });
  fixture.pass();
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Stopping", reason: "WorkspaceLost" });
  expect([...fixture.runs.keys()]).toEqual([run]);
  expect(fixture.cancelled).toEqual([run]);
});

test("a workspace lost between two steps fails the job", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two")]) });
  fixture.pass();
  fixture.becomes("a/one", { phase: "Running", attempt: 1 });
  fixture.workspaceBecomes("a", lost);
  expect(fixture.phases()).toBe("Running, a Running(Running Waiting)");
  fixture.succeeds("a/one");
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  expect(fixture.run.status).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("losing the workspace while a later step waits for capacity fails the job and ends its Run", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two")]) });
  fixture.pass();
  fixture.succeeds("a/one");
  const waiting = fixture.child("a/two").metadata.name;
  fixture.workspaceBecomes("a", lost);
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
  const { abandoned } = followUps(fixture.observe(), fixture.run.status ?? { phase: "Pending" });
  expect(abandoned.map(({ metadata }) => metadata.name)).toEqual([waiting]);
});

test("a gate whose message cannot be evaluated fails instead of prompting", () => {
  const gate = { name: "ask", suspend: { message: "is ${{ steps.one.outputs.tag }} good?" } };
  const fixture = new Fixture({ a: job([step("one"), gate]) });
  fixture.pass();
  fixture.succeeds("a/one");
  expect(fixture.run.status?.jobs?.a?.steps?.[1]).toMatchObject({
    phase: "Failed",
    reason: "ExpressionFailed",
    message: expect.stringMatching(/^message: .*has no "tag"/),
  });
});

test("losing the workspace at a gate fails the job and closes the gate", () => {
  const fixture = new Fixture({ a: job([step("one"), { name: "ask", suspend: {} }, step("two")]) });
  fixture.pass();
  fixture.succeeds("a/one");
  expect(fixture.phases()).toBe("Running, a Suspended(Succeeded Suspended Waiting)");
  fixture.workspaceBecomes("a", lost);
  expect(fixture.phases()).toBe("Failed, a Failed(Succeeded Cancelled Skipped)");
  const why = { reason: "WorkspaceLost", message: "the job's Pod was lost, along with its files" };
  expect(fixture.run.status?.jobs?.a).toMatchObject(why);
  expect(fixture.run.status?.reason).toBe("WorkspaceLost");
});

test.each([
  ["nothing has written files", [{ name: "ask", suspend: {} }, step("two")]],
  ["nothing needs them", [step("one"), { name: "ask", suspend: {} }]],
])("a gate keeps waiting when the job's files are lost and %s", (_, steps) => {
  const fixture = new Fixture({ a: { "runs-on": "bash", steps } });
  fixture.pass();
  if (steps[0]?.name === "one") fixture.succeeds("a/one");

  fixture.workspaceBecomes("a", lost);
  expect(fixture.run.status?.jobs?.a?.phase).toBe("Suspended");
});

test("the last step may finish although its workspace is lost", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.pass();
  fixture.becomes("a/one", { phase: "Running", attempt: 1 });
  fixture.workspaceBecomes("a", lost);
  fixture.succeeds("a/one");
  expect(fixture.run.status?.phase).toBe("Succeeded");
});

test("a job that is waiting for its workspace appears as a condition without binding details", () => {
  const fixture = new Fixture({ a: job([step("one")]) });
  fixture.pass();
  fixture.workspaceBecomes("a", {
    phase: "Pending",
    reason: "NoReadyRuntimePods",
    message: "Runtime bash has no ready Pod",
  });
  expect(fixture.run.status?.conditions).toMatchObject([
    { type: "WorkspaceReady", status: "False", reason: "WorkspaceCapacity" },
  ]);
  fixture.workspaceBecomes("a", { phase: "Pending", reason: "RuntimeNotFound", message: "there is no Runtime bash" });
  expect(fixture.run.status).toMatchObject({
    conditions: [{ type: "WorkspaceReady", status: "False", reason: "RuntimeNotFound" }],
    waiting: { reason: "RuntimeNotFound", message: "job a is waiting for a workspace: there is no Runtime bash" },
  });
  fixture.workspaceBecomes("a", bound);
  expect(fixture.run.status?.waiting).toBeUndefined();
  expect(fixture.run.status?.conditions).toMatchObject([{ type: "WorkspaceReady", status: "True" }]);
  expect(JSON.stringify(fixture.run.status)).not.toMatch(/boundPod|workspace\/persistent/);
});

test("parallelism limits the running jobs, and a freed slot is reused in the same pass", () => {
  const fixture = new Fixture(
    { a: job([step("one")]), b: job([step("one")]), c: job([step("one")]) },
    { parallelism: 2 },
  );
  fixture.pass();
  expect(fixture.phases()).toBe("Running, a Running(Running), b Running(Running), c Queued(Waiting)");
  fixture.succeeds("a/one");
  expect(fixture.phases()).toBe("Running, a Succeeded(Succeeded), b Running(Running), c Running(Running)");
});

test("a timed-out run stops running jobs, skips the rest, and ends when nothing is running", () => {
  const fixture = new Fixture(
    { a: job([step("one"), step("two")]), b: job([step("x")], { needs: ["a"] }) },
    { timeout: "10s" },
  );
  fixture.pass();
  fixture.now = start + 10_000;
  fixture.pass();
  expect(fixture.phases()).toBe("Stopping, a Stopping(Stopping Waiting), b Skipped");
  expect(fixture.cancelled).toEqual([fixture.child("a/one").metadata.name]);
  fixture.becomes("a/one", { phase: "Cancelled", reason: "Cancelled", message: "cancelled" });
  expect(fixture.phases()).toBe("Failed, a Cancelled(Cancelled Skipped), b Skipped");
  expect(fixture.run.status).toMatchObject({ reason: "TimedOut" });
});

/** Adds a finished job that leaves 768 KiB of the status. */
function fillStatus(fixture: Fixture): void {
  const filler = { phase: "Succeeded", matrix: { text: "x".repeat(maxStatusBytes - 768 * 1024) } } as const;
  const { status = expect.unreachable() } = fixture.run;
  fixture.run = { ...fixture.run, status: { ...status, jobs: { ...status.jobs, filler } } };
}

test("outputs that would overflow the status fail the step", () => {
  const jobs = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")])]));
  const fixture = new Fixture(jobs);
  fixture.pass();
  fillStatus(fixture);
  const outputs = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`k${n}`, "x".repeat(1000)]));
  for (let n = 0; n < 20; n++) fixture.succeeds(`j${n}/s`, { outputs });
  expect(JSON.stringify(fixture.run.status).length).toBeLessThan(maxStatusBytes);
  expect(fixture.run.status?.jobs?.j19?.steps?.[0]).toMatchObject({ phase: "Failed", reason: "OutputsTooLarge" });
  expect(fixture.run.status?.jobs?.j0?.phase).toBe("Succeeded");
});

test("oversized outputs of a failed Run are omitted and mentioned, and its failure stays the reason", () => {
  const jobs = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")])]));
  const fixture = new Fixture(jobs);
  fixture.pass();
  fillStatus(fixture);
  const outputs = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`k${n}`, "x".repeat(1000)]));
  const failed = { phase: "Failed", reason: "ExitNonZero", message: "exit code 1", exitCode: 1, outputs } as const;
  for (let n = 0; n < 20; n++) fixture.becomes(`j${n}/s`, failed);
  expect(JSON.stringify(fixture.run.status).length).toBeLessThan(maxStatusBytes);
  expect(fixture.run.status?.jobs?.j0?.steps?.[0]).toMatchObject({ phase: "Failed", message: "exit code 1", outputs });
  const last = fixture.run.status?.jobs?.j19?.steps?.[0];
  expect(last).toMatchObject({ phase: "Failed", reason: "ExitNonZero", exitCode: 1 });
  expect(last).not.toHaveProperty("outputs");
  expect(last?.message).toMatch(
    /^exit code 1; the outputs of Run .* would exceed the size limit of the WorkflowRun's status$/,
  );
});

test("the failure messages of hundreds of steps do not overflow the status", () => {
  const steps = Array.from({ length: 8 }, (_, n) => step(`s${n}`, "false", { "continue-on-error": true }));
  const fixture = new Fixture(Object.fromEntries(Array.from({ length: 40 }, (_, n) => [`j${n}`, job(steps)])));
  fixture.pass();
  const message = `exit code 1: ${"no such file\n".repeat(300)}`;
  for (const { name } of steps) {
    for (const id of Object.keys(fixture.run.spec.jobs ?? {})) {
      const failed = { phase: "Failed", reason: "ExitNonZero", message, exitCode: 1 } as const;
      fixture.change(fixture.child(`${id}/${name}`).metadata.name, (run) => ({ ...run, status: failed }));
    }

    fixture.pass();
  }

  expect(fixture.run.status?.phase).toBe("Succeeded");
  expect(JSON.stringify(fixture.run.status).length).toBeLessThan(780 * 1024);
  expect(fixture.run.status?.jobs?.j0?.steps?.[0]?.message).toBe(message);
  expect(fixture.run.status?.jobs?.j39?.steps?.[7]?.message).toBe("exit code 1: no such file");
});

const bytesOf = (value: unknown) => Buffer.byteLength(JSON.stringify(value));

test("outputs are measured in bytes, as the API server stores them", () => {
  const fixture = new Fixture(Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")])])));
  fixture.pass();
  fillStatus(fixture);
  const outputs = Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`k${n}`, "語".repeat(330)]));
  for (let n = 0; n < 20; n++) fixture.succeeds(`j${n}/s`, { outputs });
  expect(bytesOf(fixture.run.status)).toBeLessThan(maxStatusBytes + 12 * 1024);
  expect(fixture.run.status?.jobs?.j0?.phase).toBe("Succeeded");
  expect(fixture.run.status?.jobs?.j19?.steps?.[0]).toMatchObject({ phase: "Failed", reason: "OutputsTooLarge" });
});

test("the full stop message appears in the status only once, however many steps there are", () => {
  const steps = Array.from({ length: 40 }, (_, n) => step(`s${n}`));
  const fixture = new Fixture(Object.fromEntries(Array.from({ length: 25 }, (_, n) => [`j${n}`, job(steps)])));
  fixture.pass();
  const message = `stopped by WorkflowAction stop-1: ${"理由".repeat(512)}`;
  fixture.run = { ...fixture.run, status: { ...fixture.run.status, phase: "Stopping", reason: "Stopped", message } };
  fixture.pass();
  for (const found of [...fixture.runs.values()]) {
    if (found.kind !== "owned") continue;

    const cancelled = { phase: "Cancelled", reason: "Cancelled", message: "cancelled" } as const;
    fixture.change(found.object.metadata.name, (run) => ({ ...run, status: cancelled }));
  }

  fixture.pass();
  expect(fixture.run.status).toMatchObject({ phase: "Failed", reason: "Stopped", message });
  expect(fixture.run.status?.jobs?.j0?.message).toMatch(/^stopped by WorkflowAction stop-1: 理由.*…$/);
  expect(fixture.run.status?.jobs?.j0?.steps?.[1]?.message).toMatch(/^stopped by WorkflowAction stop-1: 理由.*…$/);
  expect(bytesOf(fixture.run.status)).toBeLessThan(650 * 1024);
});

/** Jobs with one small step, whose own outputs have the maximum size. */
const jobsWithLargeOutputs = (more: Partial<JobSpec> = {}) => {
  const outputs = Object.fromEntries(Array.from({ length: 63 }, (_, n) => [`o${n}`, "${{ steps.s.outputs.k }}"]));
  return Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`j${n}`, job([step("s")], { outputs, ...more })]));
};

test("job outputs that would overflow the status fail the job", () => {
  const fixture = new Fixture(jobsWithLargeOutputs());
  fixture.pass();
  fillStatus(fixture);
  for (let n = 0; n < 20; n++) fixture.succeeds(`j${n}/s`, { outputs: { k: "x".repeat(1000) } });
  // No space is reserved for reasons and messages.
  expect(JSON.stringify(fixture.run.status).length).toBeLessThan(maxStatusBytes + 12 * 1024);
  expect(fixture.run.status?.jobs?.j0?.phase).toBe("Succeeded");
  const statusJson = Object.values(fixture.run.status?.jobs ?? {}).find(({ reason }) => reason === "OutputsTooLarge");
  expect(statusJson).toMatchObject({
    phase: "Failed",
    message: "the outputs would exceed the size limit of the WorkflowRun's status",
  });
});

test("oversized outputs of a failed job are omitted", () => {
  const fixture = new Fixture(jobsWithLargeOutputs());
  fixture.pass();
  fillStatus(fixture);
  for (let n = 0; n < 20; n++)
    fixture.becomes(`j${n}/s`, {
      phase: "Failed",
      reason: "ExitNonZero",
      exitCode: 1,
      outputs: { k: "x".repeat(1000) },
    });
  // No space is reserved for reasons and messages.
  expect(JSON.stringify(fixture.run.status).length).toBeLessThan(maxStatusBytes + 12 * 1024);
  expect(fixture.run.status?.jobs?.j0?.outputs?.o0).toHaveLength(1000);
  expect(fixture.run.status?.jobs?.j19).toMatchObject({ phase: "Failed", reason: "StepFailed" });
  expect(fixture.run.status?.jobs?.j19).not.toHaveProperty("outputs");
});

test("an invalid graph fails the run with the path of the field", () => {
  const fixture = new Fixture({ a: job([step("one")], { needs: ["b"] }) });
  fixture.pass();
  expect(fixture.run.status).toMatchObject({ phase: "Failed", reason: "InvalidWorkflow" });
  expect(fixture.run.status?.message).toContain("spec.jobs.a.needs[0]");
});

test("a job that must end does not wait for a Run that cannot be created", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two")]) }, { timeout: "1m" });
  fixture.crashBeforeEffects = true;
  fixture.pass();
  fixture.runtimes.clear();
  fixture.now = start + 61_000;
  const effects = fixture.pass();
  expect(effects.map(({ type }) => type)).not.toContain("createRun");
  fixture.pass();
  expect(fixture.run.status).toMatchObject({ phase: "Failed", reason: "TimedOut" });
  expect(fixture.phases()).toBe("Failed, a Cancelled(Cancelled Skipped)");
});

test("a step whose Run was never created does not wait for a Runtime that was deleted with the files", () => {
  const fixture = new Fixture({ a: job([step("one"), step("two")]) });
  fixture.pass();
  fixture.crashBeforeEffects = true;
  fixture.succeeds("a/one");
  fixture.runtimes.clear();
  fixture.workspaceBecomes("a", lost);
  expect(fixture.run.status?.jobs?.a).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test.each(["while it waits", "after it", "before the next Run is created"])(
  "a gate leaves no files, so a workspace that is lost %s is replaced for the first script",
  (when) => {
    const fixture = new Fixture({ a: job([{ name: "ask", suspend: { duration: "1h" } }, step("one")]) });
    fixture.pass();
    const [first] = fixture.workspaces.keys();
    if (when === "while it waits") fixture.workspaceBecomes("a", lost);

    fixture.now += 3_600_000;
    fixture.crashBeforeEffects = when === "before the next Run is created";
    fixture.pass();
    fixture.crashBeforeEffects = false;
    if (when !== "while it waits") fixture.workspaceBecomes("a", lost);

    expect(fixture.phases()).toBe("Running, a Running(Succeeded Running)");
    expect(fixture.child("a/one").spec.workspace?.name).not.toBe(first);
  },
);
