import { globSync } from "node:fs";
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { systemClock } from "#system/adapters.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { review } from "#test/support/admission.ts";
import { createRelease, leaveCluster, runRelease } from "#test/support/archived-runs.ts";
import { liveLookups } from "#webhook/lookups.ts";

test("a real agent's sweep keeps an archived run's data, and krt retries that run", { timeout: 180_000 }, async () => {
  const cluster = await TestCluster.start({ storage: "sqlite", pool: { sweepIntervalMs: 1000 } });
  onTestFinished(() => cluster.stop());
  const { kubeconfig } = cluster.cluster;
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await createRelease(cluster);
  const failed = await runRelease(cluster, "kept", "north");
  await leaveCluster(cluster, "kept");
  await runRelease(cluster, "dropped", "south");
  await leaveCluster(cluster, "dropped");
  await krtInProcess(kubeconfig, ["workflow", "delete-archived", "dropped"]);
  const stored = () => globSync("**/artifacts/app.txt", { cwd: dirname(kubeconfig) });
  await expect.poll(stored, { timeout: 90_000, interval: 500 }).toHaveLength(1);

  expect(await krtInProcess(kubeconfig, ["workflow", "retry", "kept", "--dry-run"])).toMatchObject({
    code: 0,
    out: expect.stringContaining("will run again ("),
  });
  const followed = await krtInProcess(kubeconfig, ["workflow", "retry", "kept", "--follow"]);
  expect(followed.out.match(/^\w+ (Succeeded|Failed)( \(attempt 2\))?/gm)).toEqual(["deploy Failed (attempt 2)"]);
  const { status } = await cluster.until(workflowRuns, "kept", (run) => run.status?.completionTime !== undefined);
  expect(status).toMatchObject({ attempt: 2, jobs: { build: failed.status?.jobs?.build, deploy: { attempt: 2 } } });
  expect((await cluster.client.of(runs).list({ namespace })).items).toHaveLength(1);
  const { out } = await krtInProcess(kubeconfig, ["logs", "workflowrun/kept"]);
  expect(out.match(/built for north|style is fine/g)?.sort()).toEqual(["built for north", "style is fine"]);
});

test("the archive keeps who acted, and a Retry from it still excludes the submitter", { timeout: 60_000 }, async () => {
  const cluster = await TestCluster.start({ storage: "sqlite" });
  onTestFinished(() => cluster.stop());
  const krt = (line: string) => krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...line.split(" ")]);
  const gate = (approvers: object) => ({ "runs-on": "bash", steps: [{ name: "ask", suspend: { approvers } }] });
  const jobs = { staging: gate({ groups: ["system:masters"] }), prod: gate({ excludeSubmitter: true }) };
  const metadata = { name: "ship", namespace };
  const waits = (job: string) =>
    cluster.until(workflowRuns, "ship", ({ status }) => status?.jobs?.[job]?.phase === "Suspended");
  await cluster.create(runtimes, bashRuntime());
  await cluster.create(workflows, { metadata, spec: { inputs: { version: { default: "1" } }, jobs } });
  await cluster.create(workflowRuns, { metadata, spec: { workflowRef: { name: "ship" } } });
  const [run] = await Promise.all([waits("staging"), waits("prod")]);
  await krt("resume ship --node-field-selector job=staging");
  await krt("stop ship --node-field-selector job=prod");
  await leaveCluster(cluster, "ship");
  expect((await krt("get ship")).out).toMatch(/ask +Succeeded .*approved by krt-local/);
  expect((await krt("describe ship")).out).toMatch(/Resume +krt-local +staging\/ask\n.*Stop +krt-local +prod\/ask/);

  // A local cluster permits everything, so replace the access review to make the webhook read the archive.
  const lookups = {
    ...liveLookups(() => cluster.client, systemClock),
    mayStart: async () => ({ allowed: false, why: "" }) as const,
  };
  for (const [input, kind] of Object.entries({ version: "admitted", github_sha: "forbidden" })) {
    const spec = {
      workflowRef: { name: "ship", uid: run.metadata.uid },
      action: "Retry",
      retry: { inputs: { [input]: "2" } },
    };
    const object = { metadata: { ...metadata, uid: "retry" }, spec };
    const request = {
      operation: "CREATE",
      kind: "WorkflowAction",
      namespace,
      object,
      requester: { username: "ann" },
    } as const;
    expect(await review(request, { lookups, controller: "" })).toMatchObject({ kind });
  }

  await krt("retry ship --set version=2");
  expect((await waits("prod")).status).toMatchObject({
    inputsChangedBy: ["krt-local"],
    actionHistory: [{ action: "Resume" }, { action: "Stop" }, { action: "Retry", user: "krt-local" }],
  });
  expect(await krt("resume ship --node-field-selector job=prod")).toMatchObject({
    code: 1,
    err: expect.stringContaining("krt-local submitted the run"),
  });
});
