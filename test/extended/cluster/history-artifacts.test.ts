/** Tests the expiry and the deletion of artifacts, and a full store, on the two-command installation. */
import { readdir } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, apiVersion } from "#api/labels.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { adminClient, apply, kubectl, until } from "#test/cluster/support.ts";
import { install, uninstall } from "#test/cluster/two-command.ts";
import { claimOf, ownCluster, type TestVolume, volumeFor } from "#test/cluster/volumes.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";

const polling = { timeout: 90_000, interval: 1000 };
const runTimeoutMs = 120_000;

/** Three such artifacts fit into the store, and a fourth does not. They are too small for a multipart upload. */
const artifactBytes = 4_500_000;

let client: Client;
let namespace: string;
let volume: TestVolume | undefined;

const krt = (line: string) => krtInProcess(inject("kubeconfig"), [...line.split(" "), "-n", namespace]);
const job = (steps: StepSpec[], more: Partial<JobSpec> = {}): JobSpec => ({ "runs-on": "bash", steps, ...more });

const writing = (name: string, sizeBytes: number): StepSpec => ({
  run: `head -c ${sizeBytes} /dev/urandom > "$KRUNTIME_ARTIFACTS_DIR/${name}"; echo wrote ${name}`,
});

function ended(name: string, attempt = 1): Promise<WorkflowRun> {
  const hasEnded = ({ status }: WorkflowRun) =>
    status?.completionTime !== undefined && (status.attempt ?? 1) === attempt;
  return until(client, workflowRuns, { namespace, name }, hasEnded, runTimeoutMs);
}

async function run(name: string, jobs: Record<string, JobSpec>): Promise<WorkflowRun> {
  await apply(JSON.stringify({ apiVersion, kind: "WorkflowRun", metadata: { name }, spec: { jobs } }), namespace);
  return ended(name);
}

/** Lists the artifacts in the store's volume whose names have a prefix. */
async function stored(prefix: string): Promise<string[]> {
  const entries = await readdir(volume?.path ?? "", { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile() && entry.name.startsWith(prefix));
  return files.map(({ name }) => name).sort();
}

describe.runIf(ownCluster)("on the two-command installation", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    client = adminClient();
    const values = {
      runtimes: { bash: { replicas: 1 }, python: { enabled: false }, node: { enabled: false } },
      artifacts: { artifactRetention: "5s", included: { existingClaim: "store" } },
    };
    // The platform keeps its hourly sweep, so that only a full store causes a sweep during these tests.
    namespace = await install("expiry", { runtimes: values }, async (created) => {
      volume = await volumeFor(created, "store", { size: "16m" });
      await apply(JSON.stringify(claimOf(created, "store", volume)), created);
    });
    const { spec } = await client.of(runtimes).get({ namespace, name: "bash" });
    expect(spec.artifactStore).toMatchObject({ artifactRetention: "5s", logBudgetBytes: 2 ** 30 });
  });

  afterAll(async () => {
    await volume?.[Symbol.asyncDispose]();
    uninstall();
  });

  test("a Retry that needs an expired artifact prints the command that repeats its producer", async () => {
    const artifacts = [{ from: "jobs.build.artifacts.app", path: "app" }];
    const deploy = job([{ artifacts, run: '[ -s app ] && [ "${{ run.attempt }}" != 1 ]' }], { needs: "build" });
    const upload = { uses: "actions/upload-artifact@v4", with: { name: "notes", path: "notes", "retention-days": 3 } };
    const { status } = await run("release", {
      build: job([writing("app", 100), { run: "date > notes" }, upload]),
      deploy,
    });
    expect(status).toMatchObject({
      phase: "Failed",
      jobs: { build: { artifacts: { app: { retentionSeconds: 5 }, notes: { retentionSeconds: 3 * 86_400 } } } },
    });
    await expect
      .poll(async () => (await krt("artifact list release")).out, polling)
      .toMatch(/^build\/app .* expired$/m);
    expect(await krt("artifact download release app")).toMatchObject({
      code: 1,
      err: expect.stringContaining("has expired"),
    });

    const rejected = await krt("workflow retry release");
    expect(rejected).toMatchObject({
      code: 1,
      err: expect.stringContaining(`krt workflow retry release -n ${namespace} --job build`),
    });
    expect(await krt("workflow retry release --job build")).toMatchObject({ code: 0 });
    expect((await ended("release", 2)).status).toMatchObject({
      phase: "Succeeded",
      expiredArtifacts: [{ retentionSeconds: expect.toSatisfy((seconds) => seconds >= 5) }],
    });
  });

  test("deleting artifacts requires permission to delete the run", async () => {
    const { status } = await run("guarded", { build: job([{ ...writing("guarded", 100), "retention-days": 1 }]) });
    await kubectl([
      "create",
      "role",
      "patcher",
      "-n",
      namespace,
      "--verb=get,patch",
      "--resource=workflowruns.kruntimes.io",
    ]);
    await kubectl(["create", "rolebinding", "patcher", "-n", namespace, "--role=patcher", "--user=patcher"]);
    const mark = `${annotations.artifactsDeleted}=${status?.completionTime}`;
    const annotate = () =>
      kubectl(["annotate", "workflowruns.kruntimes.io/guarded", mark, "-n", namespace, "--as=patcher"]).catch(String);
    await expect.poll(annotate, polling).toContain("deleting artifacts requires permission to delete workflowruns");
    expect((await krt("artifact list guarded")).out).toMatch(/ expires /);
  });

  test("a step succeeds in a full store after a user has deleted artifacts, and the logs stay", async () => {
    const storing = (name: string) =>
      run(name, { build: job([{ ...writing(name, artifactBytes), "retention-days": 1 }]) });
    for (const name of ["data-a", "data-b", "data-c"]) expect((await storing(name)).status?.phase).toBe("Succeeded");
    const { status } = await storing("data-rejected");
    expect(status?.phase).toBe("Failed");
    expect(JSON.stringify(status)).toContain("is full");
    expect(await stored("data-")).toEqual(["data-a", "data-b", "data-c"]);

    expect(await krt("artifact delete data-a")).toMatchObject({ code: 0 });
    expect((await storing("data-d")).status?.phase).toBe("Succeeded");
    expect(await stored("data-")).toEqual(["data-b", "data-c", "data-d"]);
    expect((await krt("artifact list data-a")).out).toMatch(/ deleted$/m);
    expect((await krt("logs workflowrun/data-a")).out).toContain("wrote data-a");
  });
});
