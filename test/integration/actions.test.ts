import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { applyExampleActions, exampleWithLongTimeouts } from "#test/support/actions-example.ts";
import { claim, defaultRuntime, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, defaultRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...args]);
const sleeping: JobSpec = {
  "runs-on": "bash",
  steps: [{ name: "sleep", run: "trap 'echo was asked; exit 0' TERM; echo ready; sleep 300 & wait" }],
};

/** Starts a run and waits until its first step is running. */
async function begin(name: string, jobs: Record<string, JobSpec> = { a: sleeping }): Promise<void> {
  await cluster.create(workflowRuns, workflowRun(name, jobs));
  const runNameOf = (run: WorkflowRun) => run.status?.jobs?.a?.steps?.[0]?.runName;
  const run = await cluster.until(workflowRuns, name, (each) => runNameOf(each) !== undefined);
  await cluster.until(runs, runNameOf(run) ?? "", ({ status }) => status?.phase === "Running");
}

const phaseOf = async (name: string) => (await cluster.get(workflowRuns, name)).status?.phase;

test("resume with nothing suspended fails immediately with a reason", async () => {
  await begin("nothing");
  const ended = await krt("resume", "nothing");
  expect(ended.code).toBe(1);
  expect(ended.err).toMatch(
    /^krt: Resume of nothing: NothingToResume: WorkflowRun nothing is not suspended .* \(WorkflowAction nothing-resume-\w+\)\n/,
  );
  expect(ended.out).toBe("");
});

test("resume names the gates of a suspended run, and approves them only on request", async () => {
  const a = { "runs-on": "bash", steps: [{ name: "ask", suspend: { message: "Deploy?" } }] };
  await cluster.create(workflowRuns, workflowRun("held", { a }));
  await cluster.until(workflowRuns, "held", ({ status }) => status?.jobs?.a?.phase === "Suspended");
  await krt("suspend", "held");

  expect(await krt("resume", "held")).toMatchObject({
    code: 1,
    err: expect.stringMatching(/a\/ask: Deploy\?.*--keep-gates.*--open-gates/s),
  });
  expect(await phaseOf("held")).toBe("Suspended");

  expect(await krt("resume", "held", "--keep-gates")).toMatchObject({ code: 0 });
  expect((await cluster.get(workflowRuns, "held")).status).toMatchObject({
    phase: "Running",
    jobs: { a: { phase: "Suspended" } },
  });

  await krt("suspend", "held");
  await krt("resume", "held", "--open-gates");
  expect((await cluster.workflowFinished("held")).status?.phase).toBe("Succeeded");
});

test("stop ends running steps, and watch exits with the run's result", async () => {
  await begin("stopped");
  const watching = krt("watch", "stopped");
  const ended = await krt("stop", "stopped", "--message", "wrong branch");
  expect(ended).toEqual({
    code: 0,
    out: expect.stringMatching(/^WorkflowRun stopped is stopped \(WorkflowAction stopped-stop-\w+\)\n$/),
    err: "",
  });
  const run = await cluster.workflowFinished("stopped");
  expect(run.status).toMatchObject({ phase: "Failed", reason: "Stopped", shutdown: "Stop" });
  expect(run.status?.message).toMatch(/: wrong branch$/);
  const child = await cluster.get(runs, run.status?.jobs?.a?.steps?.[0]?.runName ?? "");
  expect(child.status?.phase).toBe("Cancelled");
  expect((await watching).code).toBe(1);
});

test("a stopped job ends its running program, and then runs its cleanup with its files", async () => {
  const steps = [
    { name: "lock", run: "echo held > lock" },
    { name: "work", run: "sleep 60" },
    { name: "more", run: "true" },
    { name: "unlock", if: "cancelled()", run: 'echo "lock=$(cat lock)" >> "$KRUNTIME_OUTPUTS"; rm lock' },
  ];
  await cluster.create(workflowRuns, {
    metadata: { name: "locked", namespace },
    spec: { jobs: { a: { "runs-on": "bash", steps } } },
  });
  await cluster.until(workflowRuns, "locked", ({ status }) => status?.jobs?.a?.steps?.[1]?.phase === "Running");
  expect((await krt("stop", "locked")).code).toBe(0);
  const run = await cluster.workflowFinished("locked");
  expect(run.status).toMatchObject({ phase: "Failed", reason: "Stopped" });
  expect(run.status?.jobs?.a).toMatchObject({
    phase: "Cancelled",
    steps: [
      { phase: "Succeeded" },
      { phase: "Cancelled" },
      { phase: "Skipped", reason: "Stopped" },
      { phase: "Succeeded", outputs: { lock: "held" } },
    ],
  });
});

test("terminate ends a run, and a finished run cannot be changed", async () => {
  await begin("terminated");
  expect((await krt("terminate", "terminated")).code).toBe(0);
  const run = await cluster.workflowFinished("terminated");
  expect(run.status).toMatchObject({ phase: "Failed", reason: "Terminated" });
  const again = await krt("stop", "terminated");
  expect(again.code).toBe(1);
  expect(again.err).toContain("WorkflowCompleted: WorkflowRun terminated has ended as Failed (Terminated)");
});

test("suspend, resume and a gate with an output, by hand", async () => {
  const gated: JobSpec = {
    "runs-on": "bash",
    steps: [
      { name: "approve", suspend: { message: "may it go?", outputs: { who: {} } } },
      { name: "go", run: 'echo "by=${{ steps.approve.outputs.who }}" >> "$KRUNTIME_OUTPUTS"' },
    ],
  };
  await cluster.create(workflowRuns, workflowRun("gated", { a: gated }));
  await cluster.until(workflowRuns, "gated", ({ status }) => status?.jobs?.a?.phase === "Suspended");
  expect((await krt("suspend", "gated")).code).toBe(0);
  expect(await phaseOf("gated")).toBe("Suspended");
  const incomplete = await krt("resume", "gated", "--open-gates");
  expect(incomplete).toMatchObject({
    code: 1,
    err: expect.stringContaining('gate a/approve requires a value for the output "who"'),
  });
  expect(incomplete.err).toMatch(/krt workflow resume gated --gate [\da-f]{8} --set-output who=VALUE\./);
  const unknown = await krt("resume", "gated", "--node-field-selector", "nmae=a");
  expect(unknown.err).toContain('InvalidNodeFieldSelector: there is no field "nmae"');
  const opened = await krt("resume", "gated", "--node-field-selector", "name=a/approve", "--set-output", "who=alice");
  expect(opened).toMatchObject({ code: 0, out: expect.stringContaining("resumed a/approve") });
  expect(await phaseOf("gated")).toBe("Suspended");
  const printed = await krt("resume", "gated", "-o", "jsonpath={.status.phase}");
  expect(printed).toMatchObject({ code: 0, out: expect.stringMatching(/^(Running|Succeeded)/) });
  const run = await cluster.workflowFinished("gated");
  expect(run.status?.phase).toBe("Succeeded");
  expect(run.status?.jobs?.a?.steps?.[1]?.outputs).toEqual({ by: "alice" });
});

test("each of several names is tried and reported, and the exit code shows the kind of error", async () => {
  await begin("several");
  const ended = await krt("suspend", "several", "absent", "terminated");
  expect(ended.code).toBe(5);
  expect(ended.out).toMatch(/^WorkflowRun several is suspended/);
  expect(ended.err).toContain('krt: Suspend of absent: WorkflowRun "absent" not found in namespace default');
  expect(ended.err).toContain("krt: Suspend of terminated: WorkflowCompleted");
  expect((await krt("suspend")).err).toContain("no WorkflowRuns specified to suspend");
  expect((await krt("suspend", "several", "--all")).err).toContain("cannot be combined");
});

test("--selector and --all select unfinished runs", async () => {
  await cluster.client
    .of(workflowRuns)
    .patch({ name: "several", namespace }, { metadata: { labels: { branch: "old" } } });
  expect((await krt("terminate", "-l", "branch=old")).out).toMatch(/^WorkflowRun several is terminated/);
  const all = await krt("terminate", "--all");
  expect(all.out).toContain("WorkflowRun nothing is terminated");
  expect(all.out).not.toContain("gated");
  await cluster.workflowFinished("nothing");
  await cluster.workflowFinished("several");
  expect(await krt("terminate", "--all")).toMatchObject({ code: 2, err: expect.stringContaining("no WorkflowRun") });
});

test("an action that times out was still accepted, and the message names it", async () => {
  await begin("slow");
  const { faults } = cluster.cluster.api;
  faults.onRequest = ({ resource, verb }) =>
    resource.startsWith("workflowactions") && verb === "update" ? { kind: "internal" } : undefined;
  const late = await krt("stop", "slow", "--timeout", "300ms");
  expect(late.code).toBe(3);
  const [, name = ""] = /WorkflowAction (\S+) was accepted but not processed within 0.3 s/.exec(late.err) ?? [];
  expect((await cluster.get(workflowActions, name)).spec.action).toBe("Stop");
  const unanswered = await krt("terminate", "slow", "--no-wait");
  expect(unanswered).toMatchObject({
    code: 0,
    out: expect.stringContaining("Terminate requested for WorkflowRun slow"),
  });
  faults.onRequest = undefined;
  await cluster.until(workflowActions, name, ({ status }) => status?.phase === "Succeeded");
});

test("every action in the actions example succeeds and has its effect on the run", async () => {
  const file = join(cluster.directory, "actions.yaml");
  const example = await exampleWithLongTimeouts();
  // The Runtime already exists.
  await writeFile(file, example.slice(example.indexOf("---\n")));
  await cluster.apply(file);
  await applyExampleActions({
    client: cluster.client,
    namespace,
    run: (holds) => cluster.until(workflowRuns, "rollout", (run) => run.status !== undefined && holds(run.status, run)),
    action: (name, holds) => cluster.until(workflowActions, name, holds),
  });
});
