import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { fakeEnvironment } from "#cli/testing/fake-environment.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { Krt } from "./support/krt.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
const statusOf = async (name: string) => (await cluster.client.of(workflowRuns).get({ namespace, name })).status;
const untilPhase = (name: string, phase: string) => expect.poll(async () => (await statusOf(name))?.phase).toBe(phase);

test("explain shows every phase of a run that was stopped and retried, with its time", async () => {
  const jobs = {
    a: { "runs-on": "bash", steps: [{ run: "sleep 600" }] },
    b: { "runs-on": "bash", needs: ["a"], steps: [{ run: "true" }] },
  };
  await cluster.create(workflowRuns, workflowRun("long", jobs));
  await untilPhase("long", "Running");
  await expect.poll(async () => (await statusOf("long"))?.jobs?.a?.steps?.[0]?.phase).toBe("Running");
  await krt("workflow", "stop", "long", "--message", "wrong branch");
  await untilPhase("long", "Failed");
  const { env, out: terminal } = fakeEnvironment();
  await krtInProcess(cluster.cluster.kubeconfig, ["explain", "wfr", "long"], {
    out: { ...env.out, write: (data) => env.out.write(data), isTerminal: true, columns: () => 80 },
  });
  expect(terminal.text).toContain(`\n    krt workflow retry long -n ${namespace}\n`);
  expect(terminal.text.match(/wrong\s+branch/g)).toHaveLength(1);
  expect(terminal.text.split("\n").filter((line) => line.length > 80)).toEqual([]);
  await krt("workflow", "retry", "long");
  const { out } = await krt("explain", "wfr", "long");
  expect((await krt("workflow", "describe", "long")).out).toContain(
    "Statechart workflow-run: Pending -> Running -> Stopping -> Failed -> [Running]",
  );
  const rows = [...out.matchAll(/^ {2}\d{4}-\d\d-\d\d [\d:.]+ +(\w+) +(\S+)/gm)];
  expect(rows.map(([, phase, event]) => `${phase} ${event}`)).toEqual([
    "Pending (created)",
    "Running START",
    "Stopping STOP",
    "Failed JOBS_ENDED",
    "Running RETRY",
  ]);
  expect(out).toMatch(/JOBS_ENDED.*\n +reason: Stopped\n/);
  await krt("workflow", "terminate", "long");
});

test("get and explain show the error of a failed step, or its status message if the log cannot be read", async () => {
  const steps = [{ name: "work", run: "echo '::error::wrong total'; seq 150; exit 1" }];
  await cluster.create(workflowRuns, workflowRun("red", { unit: { "runs-on": "bash", steps } }));
  await untilPhase("red", "Failed");
  expect((await krt("workflow", "get", "red")).out).toMatch(
    /\n\nunit\/work failed: wrong total\n {2}end of stdout: 150\n\nAfter you fix the cause.*\n.* --reuse .*\n$/,
  );
  const { out } = await krt("explain", "wfr", "red");
  expect(out).toContain("\nunit/work failed: wrong total\n");
  expect(out).toContain(`\n    krt logs workflowrun/red -n ${namespace} --failed\n`);

  const name = (await statusOf("red"))?.jobs?.unit?.steps?.[0]?.runName ?? "";
  await cluster.client.of(runs).delete({ namespace, name });
  await expect
    .poll(() => krt("workflow", "get", "red"))
    .toMatchObject({
      code: 0,
      out: expect.stringMatching(
        /\n\nunit\/work failed: exit code 1: error: wrong total; 150\n\nAfter you fix the cause.*\n.* --reuse .*\n$/,
      ),
      err: expect.stringContaining("the log of a failed step could not be read"),
    });
});

test("describe offers to debug a failed job that still has its files", async () => {
  const job = { "runs-on": "bash", steps: [{ run: "exit 1" }] };
  await cluster.create(workflowRuns, workflowRun("both", { first: job, second: job }));
  await untilPhase("both", "Failed");
  const offeredJob = async () => /To debug job (\w+) /.exec((await krt("workflow", "describe", "both")).out)?.[1];
  const offered = await offeredJob();

  const workspaces = cluster.client.of(persistentWorkspaces);
  const labelSelector = `${labels.workflowRun}=both,${labels.job}=${offered}`;
  for (const { metadata } of (await workspaces.list({ namespace, labelSelector })).items)
    await workspaces.delete(metadata);
  await expect.poll(offeredJob).toBe(offered === "first" ? "second" : "first");
});

test("watch, get and explain show a command that approves a gate in a called Workflow", async () => {
  const suspend = { message: "Ship it?", outputs: { answer: { options: ["yes", "no"] } } };
  const spec = { jobs: { prod: { "runs-on": "bash", steps: [{ name: "approve", suspend }] } } };
  await cluster.create(workflows, { metadata: { name: "deploy", namespace }, spec });
  await cluster.create(workflowRuns, workflowRun("gated", { deploy: { uses: "deploy" } }));
  const gate =
    /deploy\/prod\/approve is waiting for approval: Ship it\?\n +Approvers: anyone.*\n.*one of: yes, no\n.*\n +krt (.*)\n/;
  const joined = (text: string) => text.replaceAll(/\\\n +/g, "");
  await expect.poll(async () => (await krt("workflow", "get", "gated")).out).toMatch(gate);
  const [, command = ""] = gate.exec(joined((await krt("explain", "wfr", "gated")).out)) ?? [];
  const { env, out: watched } = fakeEnvironment();
  const watching = krtInProcess(cluster.cluster.kubeconfig, ["workflow", "watch", "gated"], { out: env.out });
  await expect.poll(() => joined(watched.text)).toContain(`krt ${command}\n`);
  expect(await krt(...command.replace("VALUE", "yes").split(" "))).toMatchObject({ code: 0 });
  expect(await watching).toMatchObject({ code: 0 });
  expect(watched.text.match(/is waiting for approval/g)).toHaveLength(1);
});

test("the command that approves a gate does not choose a default answer silently", async () => {
  const outputs = { answer: { default: "no", options: ["yes", "no"] }, note: { default: "none" } };
  const steps = [
    { name: "approve", suspend: { outputs } },
    { run: "echo said=${{ steps.approve.outputs.answer }}/${{ steps.approve.outputs.note }}" },
  ];
  const objects = { Runtime: bashRuntime(), WorkflowRun: workflowRun("ask", { a: { "runs-on": "bash", steps } }) };
  const input = Object.entries({ PersistentVolumeClaim: claim, ...objects })
    .map(([kind, object]) =>
      JSON.stringify({ apiVersion: kind in objects ? "kruntimes.io/v1alpha1" : "v1", kind, ...object }),
    )
    .join("\n---\n");
  const local = await Krt.start(["local", "run", "-", "--follow"], { input });
  onTestFinished(async () => {
    local.child.kill();
    await local.cleanUp();
  });
  await local.until("To approve it");
  const hint = /one of: yes, no \(default: no\)\n.*note.*"none".*\n.*\n +.* (workflow resume .* --gate .*)\n/;
  const joined = () => local.out.replaceAll(/\\\n +/g, "");
  await expect.poll(joined).toMatch(hint);
  const command = hint.exec(joined())?.[1] ?? "";
  // The temporary cluster stops when the run ends, which can be before a waiting client has read the action's result.
  expect(await krt(...command.replace("VALUE", "yes").split(" "), "--no-wait")).toMatchObject({ code: 0 });
  expect((await local.ended).out).toContain("said=yes/none");
});

test("retry reruns a job, a matrix instance or all jobs of a run that succeeded", async () => {
  // A gate with a duration needs no process.
  const job = { "runs-on": "bash", steps: [{ suspend: { duration: "1ms" } }] };
  const matrix = { ...job, needs: ["build"], strategy: { matrix: { n: [1, 2] } } };
  await cluster.create(
    workflowRuns,
    workflowRun("ci", { build: job, lint: job, test: matrix, ship: { ...job, needs: ["test"] } }),
  );
  await untilPhase("ci", "Succeeded");
  async function rerunBy(...flags: string[]): Promise<string[]> {
    const before = (await statusOf("ci"))?.jobs;
    expect(await krt("workflow", "retry", "ci", ...flags)).toMatchObject({ code: 0 });
    await untilPhase("ci", "Succeeded");
    const after = (await statusOf("ci"))?.jobs;
    return ["build", "lint", "test.0", "test.1", "ship"].filter(
      (id) => after?.[id]?.startTime !== before?.[id]?.startTime,
    );
  }

  expect(await rerunBy("--job", "build")).toEqual(["build", "test.0", "test.1", "ship"]);
  expect(await rerunBy("--job", "test")).toEqual(["test.0", "test.1", "ship"]);
  expect(await rerunBy("--job", "test.1")).toEqual(["test.1", "ship"]);
  expect(await rerunBy("--all-jobs")).toEqual(["build", "lint", "test.0", "test.1", "ship"]);
  expect(await krt("workflow", "retry", "ci", "--job", "build,type=Job")).toMatchObject({
    code: 1,
    err: expect.stringContaining("matches no job"),
  });
});

test.each([
  [["--job", "a", "--job", "b"], "Specify --job only once"],
  [["--job", ""], "Specify the ID of a job"],
  [["--job", "a", "--all-jobs"], "cannot be combined"],
  [["--all-jobs", "--node-field-selector", "job=a"], "cannot be combined"],
])("retry rejects the options %j", async (flags, message) => {
  expect(await krt("workflow", "retry", "ci", ...flags)).toMatchObject({
    code: 2,
    err: expect.stringContaining(message),
  });
});

test("a step whose Run was rejected has no log to miss", async () => {
  const env = { TOKEN: "${{ secrets.TOKEN }}" };
  await cluster.create(
    workflowRuns,
    workflowRun("rejected", { a: { "runs-on": "bash", steps: [{ env, run: "true" }] } }),
  );
  await untilPhase("rejected", "Failed");

  expect(await krt("workflow", "get", "rejected")).toMatchObject({
    out: expect.stringContaining("does not list Secret workflow-secrets"),
    err: "",
  });
  expect(await krt("logs", "rejected", "--failed")).toMatchObject({ code: 0, err: "krt: no failed step has a log\n" });
});
