import { beforeEach, expect, onTestFinished, test } from "vitest";
import { loadAddOns } from "#add-ons/index.ts";
import { functions, runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import type { Archive } from "#archive/port.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { type ControllerSettings, createControllers } from "#controllers/index.ts";
import { memoryLogger } from "#system/testing/memory-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

const addOns = await loadAddOns("controller");

let fixture: ActionFixture;
let logger: ReturnType<typeof memoryLogger>;
let lifetime: AbortController | undefined;

const template = { spec: { containers: [{ name: "runtime", image: "x" }] } };

beforeEach(async () => {
  fixture = new ActionFixture();
  await fixture.plane.create(runtimes, { metadata: { name: "bash", namespace }, spec: { replicas: 0, template } });
  return () => {
    lifetime?.abort();
    fixture.stop();
  };
});

/** Starts or restarts all controllers, with an empty log. */
async function start(settings: Partial<ControllerSettings> = {}, archive?: Archive): Promise<void> {
  lifetime?.abort();
  lifetime = new AbortController();
  logger = memoryLogger();
  const { client, clock } = fixture.plane;
  const controllers = createControllers(
    { client, clock, logger, archive, random: seededRandom(1) },
    {
      addOns,
      pool: { image: "x", clusterUid: "c" },
      workflow: { workspaceTtlSeconds: 10 },
      actions: { ttlSeconds: 30 },
      ...settings,
    },
  );
  await controllers.start(lifetime.signal);
  await fixture.plane.elapse(0);
}

const linesOf = (kind: string, level = "info") =>
  logger.lines.filter((line) => line.kind === kind && line.level === level);
const deletionsOf = (kind: string) => linesOf(kind).filter(({ message }) => message === "deleted");

test("the log alone explains why a run failed, who retried it, and what deleted it", async () => {
  await start();
  const spec = { jobs: { report: job(["fetch", "parse"]) }, ttlSecondsAfterFinished: 60 };
  await fixture.run("sales", spec.jobs, spec);
  await fixture.finish("sales", "report", "fetch");
  await fixture.finish("sales", "report", "parse", "Failed", { exitCode: 3 });
  await fixture.requestAction("sales", "Retry", { requester: { username: "ann" } });
  await fixture.finish("sales", "report", "fetch");
  await fixture.finish("sales", "report", "parse");
  await fixture.plane.elapse(61_000);

  const cause = { failedStep: "parse", stepReason: "ExitNonZero", exitCode: 3 };
  expect(linesOf("WorkflowRun")).toMatchObject([
    { message: "phase changed", key: "default/sales", from: "Pending", to: "Running" },
    { message: "job phase changed", job: "report", to: "Running" },
    { message: "job phase changed", job: "report", to: "Failed", ...cause },
    { message: "phase changed", to: "Failed", reason: "JobFailed", failedJob: "report", ...cause },
    { message: "phase changed", from: "Failed", to: "Running", attempt: 2 },
    { message: "job phase changed", from: "Failed", to: "Waiting", attempt: 2 },
    { message: "job phase changed", to: "Running" },
    { message: "job phase changed", to: "Succeeded" },
    { message: "phase changed", to: "Succeeded" },
    { message: "deleted", key: "default/sales", reason: "its TTL of 60s has expired" },
  ]);
  expect(linesOf("WorkflowAction")).toMatchObject([
    { workflowRun: "sales", action: "Retry", requester: "ann", to: "Succeeded" },
    { message: "deleted", reason: "its TTL of 30s has expired" },
  ]);
  expect(linesOf("PersistentWorkspace")).toContainEqual(
    expect.objectContaining({ workflowRun: "sales", job: "report", to: "Released", reason: "TTLExpired" }),
  );
  expect(deletionsOf("PersistentWorkspace").map(({ reason }) => reason)).toEqual(
    Array(2).fill("it was unused for its TTL (ttlSecondsAfterUnused)"),
  );
  expect(linesOf("Run")).toEqual([]);
  expect(linesOf("WorkflowRun", "debug")).toContainEqual(expect.objectContaining({ step: "parse", to: "Failed" }));
});

test("a deletion by another client is logged, for the run and for its children", async () => {
  await start();
  await fixture.run("sales", { report: job(["parse"]) });
  await fixture.plane.client.of(workflowRuns).delete({ namespace, name: "sales" });
  await fixture.plane.elapse(1000);
  expect(deletionsOf("WorkflowRun")).toMatchObject([
    { reason: expect.stringMatching(/^another client deleted it; .* only if the cluster has an audit log$/) },
  ]);
  expect(deletionsOf("PersistentWorkspace")).toMatchObject([
    { reason: expect.stringContaining("garbage collector after WorkflowRun sales was deleted") },
  ]);
});

test("a restart does not log stored transitions again", async () => {
  await start();
  await fixture.run("sales", { report: job(["parse"]) });
  await start();
  expect(linesOf("WorkflowRun")).toEqual([]);
  await fixture.finish("sales", "report", "parse");
  expect(linesOf("WorkflowRun").map(({ to }) => to)).toEqual(["Succeeded", "Succeeded"]);
});

test("an automatic retry of a job is logged with the reason of the failed attempt", async () => {
  await start();
  await fixture.run("sales", { report: job(["parse"], { retry: { attempts: 2 } }) });
  await fixture.finish("sales", "report", "parse", "Failed", { exitCode: 3 });
  expect(linesOf("WorkflowRun").at(-1)).toMatchObject({ job: "report", attempt: 2, previousReason: "StepFailed" });
});

test.each([
  ["its schedule", { concurrencyPolicy: "Replace" }, {}],
  ["its concurrency group", {}, { concurrency: { group: "sales", "cancel-in-progress": true } }],
])("the log reports that a run was stopped by %s", async (stoppedBy, entry, settings) => {
  await start();
  const spec = { on: { schedule: [{ cron: "* * * * *", ...entry }] }, jobs: { report: job(["parse"]) }, ...settings };
  await fixture.plane.create(workflows, { metadata: { name: "sales", namespace }, spec });
  await fixture.plane.elapse(150_000);
  expect(linesOf("WorkflowRun")).toContainEqual(expect.objectContaining({ reason: "Stopped", stoppedBy }));
});

test("no level has inputs, outputs, a program's output, or a user's comment", async () => {
  await start();
  const input = "${{ inputs.password }}";
  await fixture.plane.create(workflows, {
    metadata: { name: "sales", namespace },
    spec: {
      inputs: { password: { type: "string" } },
      concurrency: { group: input },
      jobs: {
        report: job(["parse"], { env: { PASSWORD: input } }),
        invalid: job(["s"], { if: "fromJSON(inputs.password)" }),
        slow: job(["s"]),
      },
    },
  });
  const spec = { workflowRef: { name: "sales" }, inputs: { password: "hunter2" } };
  await fixture.plane.create(workflowRuns, { metadata: { name: "sales", namespace }, spec });
  await fixture.plane.elapse(1000);
  const failure = { exitCode: 1, message: "exit code 1: hunter2 is wrong", outputs: { password: "hunter2" } };
  await fixture.finish("sales", "report", "parse", "Failed", failure);
  await fixture.requestAction("sales", "Stop", { stop: { message: "hunter2 has leaked" } });
  await fixture.plane.elapse(60_000);
  expect((await fixture.status("sales")).jobs?.report?.message).toContain("hunter2");
  expect(linesOf("WorkflowRun")).toContainEqual(expect.objectContaining({ job: "invalid", to: "Failed" }));
  expect(JSON.stringify(logger.lines)).not.toContain("hunter2");
});

test.each([
  [{ maxAgeSeconds: 60 }, "retention.maxAge"],
  [{ maxObjects: 0 }, "retention.maxObjects"],
])("the retention names the limit that deleted a Run: %j", async (retention, setting) => {
  await start({ retention });
  const spec = { runtime: "bash", source: { inline: "true" } };
  await fixture.plane.create(runs, { metadata: { name: "task", namespace }, spec }, { phase: "Cancelled" });
  await fixture.plane.elapse(11 * 60_000);
  expect(linesOf("Run")).toMatchObject([
    { to: "Cancelled" },
    { message: "deleted", reason: expect.stringContaining(setting) },
  ]);
});

test("the archive's retentions are logged when a run leaves the cluster and the archive", async () => {
  const archive = sqliteArchive(":memory:");
  onTestFinished(() => archive.close());
  await start({ archive: { clusterRetentionSeconds: 10, retentionSeconds: 40 } }, archive);
  await fixture.run("sales", { report: job(["parse"]) });
  await fixture.finish("sales", "report", "parse");
  await fixture.plane.elapse(90_000);
  expect(linesOf("WorkflowRun").slice(-2)).toMatchObject([
    { message: "deleted", reason: expect.stringContaining("archive.clusterRetention") },
    { message: "deleted from the archive", key: "default/sales", reason: expect.stringContaining("archive.retention") },
  ]);
});

test("a schedule names the history limit that deleted a run", async () => {
  await start();
  const schedule = [{ cron: "* * * * *", failedJobsHistoryLimit: 0 }];
  const spec = { on: { schedule }, jobs: { report: job(["parse"], { if: "fromJSON(run.name)" }) } };
  await fixture.plane.create(workflows, { metadata: { name: "sales", namespace }, spec });
  await fixture.plane.elapse(5 * 60_000);
  expect(deletionsOf("WorkflowRun")[0]).toMatchObject({ reason: expect.stringContaining("failedJobsHistoryLimit") });
});

test("a pool logs its size, and each change to its ReplicaSets", async () => {
  await start();
  const patch = async (spec: object) => {
    await fixture.plane.client.of(runtimes).patch({ namespace, name: "bash" }, { spec });
    await fixture.plane.elapse(5000);
  };

  await patch({ replicas: 2 });
  await patch({ template: { spec: { containers: [{ name: "runtime", image: "y" }] } } });
  expect(linesOf("Runtime")).toMatchObject([{ key: "default/bash", from: 0, to: 2, reason: "spec.replicas is 2" }]);
  expect(linesOf("ReplicaSet")).toMatchObject([
    { message: "scaled", runtime: "bash", to: 0 },
    { message: "scaled", from: 0, to: 2, reason: "the Runtime needs 2 Pods" },
    { message: "scaled", from: 0, to: 2, reason: "the Runtime has no Pods with its current template" },
    { message: "scaled", from: 2, to: 0, reason: "a rollout replaces the Pods" },
    { message: "deleted", reason: "its template is outdated, and it has no Pods left" },
  ]);
});

test("a Function logs its size, and each replica that it creates or retires", async () => {
  await start();
  const replica = {
    runtime: "bash",
    source: { inline: "true", inlinePath: "main.sh" },
    mode: { function: { handler: "main.handle" } },
  };
  const metadata = { name: "greet", namespace };
  await fixture.plane.create(functions, { metadata, spec: { replicas: 1, template: { spec: replica } } });
  await fixture.plane.elapse(1000);
  await fixture.plane.client.of(functions).patch(metadata, { spec: { replicas: 0 } });
  await fixture.plane.elapse(1000);
  expect(linesOf("Function").filter(({ message }) => message === "desired replicas changed")).toMatchObject([
    { from: 0, to: 1, reason: "spec.replicas is 1" },
    { from: 1, to: 0, reason: "spec.replicas is 0" },
  ]);
  expect(linesOf("Run").slice(0, 2)).toMatchObject([
    { message: "created a replica", reason: "Function greet needs a replica of revision 1" },
    { message: "retired a replica", reason: "the Function no longer needs this replica" },
  ]);
});
