import { expect, vi } from "vitest";
import { annotations } from "#api/labels.ts";
import { type Cluster, type Workflow, workflowActions, workflows } from "#sdk/index.ts";
import type { Scenarios } from "../scenario.ts";

const expression = (text: string) => `\${{ ${text} }}`;

const store = (admin: Cluster, name: string, spec: Workflow["spec"]) =>
  admin.of(workflows).create({ metadata: { name, namespace: admin.namespace }, spec });

/** A job that only waits for approval, and therefore starts no process. */
const gated = (runtime: string) => ({
  jobs: { deploy: { "runs-on": runtime, steps: [{ name: "approve", suspend: { message: "Deploy?" } }] } },
});

export const scenarios: Scenarios = {
  async "a fixed Workflow continues from the results and inputs of a failed run"({ client, admin, runtime, unique }) {
    const workflow = unique("sales");
    const jobs = (script: string) => ({
      load: { "runs-on": runtime, steps: [{ run: "true" }] },
      report: { "runs-on": runtime, needs: ["load"], steps: [{ run: script }] },
    });
    await store(admin, workflow, { inputs: { region: { required: true } }, jobs: jobs("exit 3") });
    const { name } = await client.runWorkflow(workflow, { inputs: { region: "eu" } });
    await admin.of(workflows).patch({ name: workflow, namespace: admin.namespace }, { spec: { jobs: jobs("true") } });

    const continued = await client.runWorkflow(workflow, { reuse: name });
    expect(continued).toMatchObject({ succeeded: true, jobs: { load: { keptFrom: name } }, reuse: { name } });
    expect(continued.reuse?.jobs).toMatchObject([
      { id: "load", decision: "Keep", changes: [] },
      { id: "report", decision: "Run", message: `it failed in ${name}` },
    ]);

    const repeated = await client.runWorkflow(workflow, { reuse: continued.name, rerun: ["load"], onlyJobs: ["load"] });
    expect(repeated.reuse?.jobs).toMatchObject([{ decision: "Run" }, { decision: "LeaveOut" }]);
    await expect(client.submitWorkflow(workflow, { reuse: "absent" })).rejects.toMatchObject({ code: 404 });
    await expect(client.submitWorkflow(workflow, { keep: ["load"] })).rejects.toThrow("require reuse");
  },

  async "the log of a run includes its adopted jobs and calls"({ client, admin, runtime, unique, usesGateway }) {
    const [workflow, checks] = [unique("sales"), unique("checks")];
    const job = (run: string) => ({ "runs-on": runtime, steps: [{ name: "main", run }] });
    await store(admin, checks, { jobs: { lint: job("echo linted") } });
    await store(admin, workflow, {
      jobs: {
        load: job("echo loaded"),
        verify: { uses: checks },
        report: { ...job("exit 3"), needs: ["load", "verify"] },
      },
    });
    const { name } = await client.runWorkflow(workflow);
    const continued = await client.runWorkflow(workflow, { reuse: name });
    expect(continued.jobs).toMatchObject({ load: { keptFrom: name }, verify: { keptFrom: name } });

    const lines = Array.fromAsync(client.workflowRunLogs(continued.name));
    if (usesGateway) await expect(lines).rejects.toMatchObject({ name: "NoClusterError" });
    else
      expect((await lines).filter(({ stream }) => stream === "stdout")).toMatchObject([
        { step: ["load", "main"], message: "loaded" },
        { step: ["verify", "lint", "main"], message: "linted" },
      ]);
  },

  async "a failed job is skipped with a supplied output"({ client, admin, runtime, unique }) {
    const workflow = unique("migrate");
    await store(admin, workflow, {
      outputs: { version: { value: expression("jobs.migrate.outputs.version") } },
      jobs: { migrate: { "runs-on": runtime, outputs: { version: "1" }, steps: [{ name: "apply", run: "exit 1" }] } },
    });
    const { name } = await client.runWorkflow(workflow);
    await expect(client.skipWorkflowJob(name, "other")).rejects.toMatchObject({
      code: "InvalidArgument",
      reason: "NothingToSkip",
    });
    await client.skipWorkflowJob(name, "migrate", { outputs: { version: "2" }, message: "done by hand" });
    expect(await client.waitForWorkflowRun(name)).toMatchObject({
      succeeded: true,
      outputs: { version: "2" },
      jobs: { migrate: { reason: "SkippedByUser", message: expect.stringContaining("done by hand") } },
    });
  },

  async "a failed run is retried with another input, and returns its outputs, log and artifacts"(context) {
    const { client, admin, runtime, unique, directory, shell, usesGateway } = context;
    const workflow = unique("build");
    const key = unique("key");
    const labels = { batch: unique("batch") };
    const run = `echo "size $SIZE"; test "$SIZE" -gt 1; echo "size=$SIZE" >> "$KRUNTIME_OUTPUTS"; echo data > "$KRUNTIME_ARTIFACTS_DIR/a.txt"`;
    const steps = [{ name: "pack", run, env: { SIZE: expression("inputs.size") } }];
    await store(admin, workflow, {
      inputs: { size: { type: "number" } },
      outputs: { size: { value: expression("jobs.build.outputs.size") } },
      jobs: { build: { "runs-on": runtime, outputs: { size: expression("steps.pack.outputs.size") }, steps } },
    });
    const options = { inputs: { size: 1 }, timeoutSeconds: 600, labels, key };
    const failed = await client.runWorkflow(workflow, options);
    const { name } = failed;
    expect(failed).toMatchObject({ phase: "Failed", done: true, succeeded: false });
    expect(failed.jobs.build).toMatchObject({ attempt: 1, steps: [{ name: "pack", phase: "Failed", exitCode: 1 }] });
    await expect(client.runWorkflow(workflow, { ...options, check: true })).rejects.toMatchObject({
      name: "WorkflowFailedError",
      run: { name },
    });
    expect(await admin.submitWorkflow(workflow, options)).toMatchObject({ name });

    const retried = await client.retryWorkflowRun(name, {
      job: "build",
      inputs: { size: 2 },
      fromFailedStep: true,
      ignoreCleanup: true,
    });
    expect(retried.message).toContain("every job starts from its first step");
    const lines = Array.fromAsync(client.workflowRunLogs(name));
    if (usesGateway) await expect(lines).rejects.toMatchObject({ name: "NoClusterError" });
    else
      expect((await lines).filter(({ stream }) => stream === "stdout")).toMatchObject([
        { step: ["build (attempt 1)", "pack"], message: "size 1" },
        { step: ["build (attempt 2)", "pack"], message: "size 2" },
      ]);

    const ended = await client.waitForWorkflowRun(name);
    expect(ended).toMatchObject({
      succeeded: true,
      outputs: { size: "2" },
      artifacts: [{ job: "build", name: "a.txt" }],
    });
    expect(ended).toEqual(await admin.getWorkflowRun(name));
    expect(await client.listWorkflowRuns({ labels })).toEqual([ended]);

    await shell("true");
    await client.downloadWorkflowRunArtifact(name, "build/a.txt", `${directory}/a.txt`);
    expect(await shell("cat a.txt")).toBe("data\n");
    await expect(client.downloadWorkflowRunArtifact(name, "b.txt", `${directory}/b.txt`)).rejects.toMatchObject({
      code: 404,
      message: expect.stringContaining("available artifacts: build/a.txt"),
    });
  },

  async "the log of a retried call shows each step in the attempt in which it ran"(context) {
    const { client, admin, runtime, unique, usesGateway } = context;
    const inner = unique("inner");
    const outer = unique("outer");
    const report = `echo report; test ${expression("run.attempt")} -gt 1`;
    await store(admin, inner, {
      jobs: {
        load: { "runs-on": runtime, steps: [{ name: "run", run: "echo load" }] },
        report: { "runs-on": runtime, needs: ["load"], steps: [{ name: "run", run: report }] },
      },
    });
    await store(admin, outer, { jobs: { call: { uses: inner } } });
    const { name } = await client.runWorkflow(outer);
    await client.retryWorkflowRun(name);
    await client.waitForWorkflowRun(name);

    const lines = Array.fromAsync(client.workflowRunLogs(name));
    if (usesGateway) return expect(lines).rejects.toMatchObject({ name: "NoClusterError" });

    expect((await lines).filter(({ stream }) => stream === "stdout").map(({ step }) => step)).toEqual([
      ["call (attempt 1)", "load", "run"],
      ["call (attempt 1)", "report (attempt 1)", "run"],
      ["call (attempt 2)", "report (attempt 2)", "run"],
    ]);
  },

  async "an uploaded folder and file reach a called Workflow, whose artifact is returned"(context) {
    const { client, admin, runtime, unique, directory, shell } = context;
    await shell("mkdir data; echo 1,2 > data/a.csv; echo '*.csv' > data/.gitignore; echo K=1 > data/.env; : > empty");
    await shell("echo 'ls -A data' > tool; chmod +x tool");
    const inner = unique("inner");
    const outer = unique("outer");
    const inputs = { data: { type: "artifact" }, tool: { type: "artifact" } } as const;
    const artifacts = ["data", "tool"].map((path) => ({ from: `inputs.${path}`, path }));
    const steps = [{ artifacts, run: 'LC_ALL=C ./tool > "$KRUNTIME_ARTIFACTS_DIR/names.txt"' }];
    await store(admin, inner, {
      inputs,
      outputs: { names: { from: "jobs.list.artifacts.names.txt" } },
      jobs: { list: { "runs-on": runtime, steps } },
    });
    await store(admin, outer, {
      inputs,
      outputs: { result: { from: "jobs.call.artifacts.names" } },
      jobs: { call: { uses: inner, with: { data: { from: "inputs.data" }, tool: { from: "inputs.tool" } } } },
    });
    const upload = (path: string) => client.uploadArtifact(`${directory}/${path}`, { runtime });
    expect(await upload("empty")).toMatchObject({ type: "File", sizeBytes: 0 });
    const uploads = { data: await upload("data"), tool: await upload("tool") };
    const { name } = await client.runWorkflow(outer, { inputs: uploads, check: true });
    await client.downloadWorkflowRunArtifact(name, "result", `${directory}/result`);
    expect(await shell("cat result")).toBe(".gitignore\na.csv\n");
  },

  async "a gate in a called Workflow is found and approved with an output"({ client, admin, runtime, unique }) {
    const called = unique("called");
    const steps = [{ name: "approve", suspend: { message: "Deploy?", outputs: { region: { options: ["north"] } } } }];
    await store(admin, called, { jobs: { deploy: { "runs-on": runtime, steps } } });
    const { name } = await client.submitWorkflow({ jobs: { release: { uses: called } } });
    const { workflowRun: child = "", ...gate } = (await client.waitForGate(name)) ?? {};
    expect(gate).toEqual({
      name: "deploy/approve",
      job: "deploy",
      step: "approve",
      message: "Deploy?",
      selector: expect.stringMatching(/^name=deploy\/approve,startTime=\d/),
    });

    const approve = (region: string) =>
      client.resumeWorkflowRun(child, { gate: "deploy/approve", outputs: { region }, message: "reviewed" });
    await expect(approve("south")).rejects.toMatchObject({
      name: "ActionError",
      code: "InvalidArgument",
      reason: "InvalidOutputParameters",
    });
    const { action } = await approve("north");
    const { metadata, spec } = await admin.of(workflowActions).get({ name: action, namespace: admin.namespace });
    expect(spec.resume?.message).toBe("reviewed");
    expect(metadata.annotations?.[annotations.creator]).toEqual(expect.any(String));
    expect(await client.waitForGate(name)).toBeUndefined();
    expect(await client.getWorkflowRun(name)).toMatchObject({
      succeeded: true,
      jobs: { release: { workflowRun: child } },
    });
    expect((await client.getWorkflowRun(child)).jobs.deploy?.steps).toMatchObject([{ outputs: { region: "north" } }]);
  },

  async "a run is suspended, stopped, retried, terminated and deleted"({ client, runtime, unique }) {
    const { name } = await client.submitWorkflow(gated(runtime), { name: unique("actions") });
    await client.waitForGate(name);
    await expect(client.waitForWorkflowRun(name, { timeoutSeconds: 0.05 })).rejects.toMatchObject({
      name: "WaitTimeoutError",
    });
    expect(await client.suspendWorkflowRun(name)).toMatchObject({ run: { phase: "Suspended" } });
    await client.stopWorkflowRun(name, { message: "wrong branch" });
    expect(await client.waitForWorkflowRun(name)).toMatchObject({
      reason: "Stopped",
      message: expect.stringContaining("wrong branch"),
    });
    await expect(client.resumeWorkflowRun(name)).rejects.toMatchObject({
      name: "ActionError",
      code: "FailedPrecondition",
      reason: "WorkflowCompleted",
    });

    expect(await client.retryWorkflowRun(name, { allJobs: true })).toMatchObject({ run: { done: false } });
    expect(await client.terminateWorkflowRun(name, { wait: false })).toEqual({ action: expect.any(String) });
    expect(await client.waitForWorkflowRun(name)).toMatchObject({ reason: "Terminated" });
    await client.deleteWorkflowRun(name);
    const isDeleted = () => expect(client.getWorkflowRun(name)).rejects.toMatchObject({ code: 404 });
    await vi.waitFor(isDeleted, { timeout: 60_000 });
  },

  async "aborting runWorkflow stops the run"({ client, admin, runtime, unique, canAbort }) {
    if (!canAbort) return;

    const name = unique("aborted");
    const stop = new AbortController();
    const running = client.runWorkflow(gated(runtime), { name, signal: stop.signal });
    const aborted = expect(running).rejects.toMatchObject({ name: "AbortError" });
    await vi.waitFor(() => admin.getWorkflowRun(name), { timeout: 60_000 });
    stop.abort();
    await aborted;
    expect(await admin.waitForWorkflowRun(name)).toMatchObject({ reason: "Stopped" });
  },

  async "mistakes cause the same errors"({ client, runtime }) {
    const notFound = { name: "StatusError", code: 404, reason: "NotFound" };
    await expect(client.runWorkflow("absent")).rejects.toMatchObject(notFound);
    await expect(client.waitForWorkflowRun("absent")).rejects.toMatchObject(notFound);
    await expect(client.deleteWorkflowRun("absent")).rejects.toMatchObject(notFound);
    await expect(client.stopWorkflowRun("absent")).rejects.toMatchObject({ name: "ActionError", code: "NotFound" });
    await expect(client.submitWorkflow(gated(runtime), { parallelism: 0 })).rejects.toMatchObject({ code: 422 });
    await expect(client.retryWorkflowRun("absent", { job: "a", allJobs: true })).rejects.toMatchObject({
      name: "TypeError",
    });
  },
};
