import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { apiVersion } from "#api/labels.ts";
import { actions, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { configMaps, persistentVolumeClaims, pods, secrets } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const named = (name: string) => ({ metadata: { name, namespace } });
const password = { valueFrom: { secretKeyRef: { name: "db", key: "password" } } };
const setting = (key: string, optional = false) => ({
  valueFrom: { configMapKeyRef: { name: "settings", key, optional } },
});

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(secrets, { ...named("db"), stringData: { password: "correct-horse" } });
  await cluster.create(configMaps, { ...named("settings"), data: { mode: "production" } });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ secrets: ["db"], configMaps: ["settings"], saveWorkspaces: true }));
  await cluster.create(runtimes, bashRuntime({ replicas: 0 }, "plain"));
  await cluster.create(actions, {
    ...named("login"),
    spec: { env: { PASSWORD: password }, steps: [{ run: 'echo "$PASSWORD" > kept' }] },
  });
});
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(`${cluster.directory}/kubeconfig`, args);

test("scripts, built-in actions and Batches get the values, and a missing value is never an empty expression", async () => {
  const steps = [
    {
      env: { ALIAS: "${{ env.PASSWORD }}" },
      run: 'echo "${{ env.MODE }} $ALIAS ${#PASSWORD} ${NONE-unset}" | tee file',
    },
    { uses: "actions/upload-artifact@v4", with: { name: "${{ env.MODE }}", path: "file" } },
    { run: 'echo "${{ env.NONE }}"' },
  ];
  const jobs = {
    a: { "runs-on": "bash", env: { PASSWORD: password, NONE: setting("none", true) }, steps },
    b: { "runs-on": "bash", batch: { completions: 1, run: 'test "$MODE" = production' } },
  };
  await cluster.create(workflows, { ...named("values"), spec: { env: { MODE: setting("mode") }, jobs } });
  await cluster.create(workflowRuns, { ...named("values"), spec: { workflowRef: { name: "values" } } });
  const { status } = await cluster.workflowFinished("values");
  expect(status?.jobs).toMatchObject({
    a: { steps: [{ phase: "Succeeded" }, { phase: "Succeeded" }, { message: expect.stringContaining("no key none") }] },
    b: { phase: "Succeeded" },
  });
  expect((await krt("workflow", "logs", "values")).out).toContain("production *** 13 unset");
  expect((await krt("artifact", "list", "values")).out).toContain("production");
});

test("the outputs of a built-in action can contain the value of a ConfigMap, but not of a Secret", async () => {
  const steps = ["MODE", "PASSWORD"].map((name) => ({
    uses: "actions/cache/restore@v4",
    with: { path: "cached", key: `\${{ env.${name} }}` },
  }));
  const env = { MODE: setting("mode"), PASSWORD: password };
  await cluster.create(workflowRuns, workflowRun("outputs", { a: { "runs-on": "bash", env, steps } }));
  const { status } = await cluster.workflowFinished("outputs");
  expect(status?.jobs?.a?.steps?.[0]?.outputs).toMatchObject({ "cache-primary-key": "production" });
  expect(JSON.stringify(status)).not.toContain("horse");
});

test("after a move, later steps and commands mask the key that an Action has read, and no output can contain it", async () => {
  const steps = [
    { uses: "login" },
    { id: "gate", suspend: {} },
    { run: 'echo "found $(cat kept)"; echo host=db.example.com >> "$KRUNTIME_OUTPUTS"' },
    { run: 'echo "url=$(cat kept)" >> "$KRUNTIME_OUTPUTS"' },
  ];
  await cluster.create(workflowRuns, workflowRun("moved", { a: { "runs-on": "bash", steps } }));
  await cluster.until(workflowRuns, "moved", ({ status }) => status?.jobs?.a?.steps?.[1]?.phase === "Suspended");
  for (const { metadata } of await cluster.pods("bash")) await cluster.client.of(pods).delete(metadata);
  await cluster.until(workflowRuns, "moved", ({ status }) => status?.jobs?.a?.savedFiles !== undefined);
  await krt("workflow", "resume", "moved", "--node-field-selector", "name=a/gate");
  const { status } = await cluster.workflowFinished("moved");
  expect(status?.jobs?.a?.steps?.slice(2)).toMatchObject([
    { outputs: { host: "db.example.com" } },
    { reason: "OutputsInvalid" },
  ]);
  expect(JSON.stringify(status)).not.toContain("horse");
  expect((await krt("workflow", "logs", "moved")).out).toContain("found ***");
  expect((await krt("workflow", "exec", "moved", "--", "cat", "kept")).out).toBe("***\n");
});

test("a run is rejected if the Runtime of a called Workflow does not list the Secret of an Action", async () => {
  await cluster.create(workflows, {
    ...named("called"),
    spec: { jobs: { b: { "runs-on": "plain", steps: [{ uses: "login" }] } } },
  });
  await expect(cluster.create(workflowRuns, workflowRun("unlisted", { a: { uses: "called" } }))).rejects.toThrow(
    /jobs.a.uses.*Runtime plain does not list Secret db/,
  );
});

test("krt local run takes a ConfigMap from the files, and a Secret from --secret-file", async () => {
  const job = {
    "runs-on": "bash",
    env: { PASSWORD: password, MODE: setting("mode") },
    steps: [{ run: 'echo "$MODE $PASSWORD ${#PASSWORD}"' }],
  };
  const objects = [
    { apiVersion: "v1", kind: "ConfigMap", ...named("settings"), data: { mode: "laptop" } },
    { apiVersion, kind: "Workflow", ...named("local"), spec: { jobs: { job } } },
  ];
  const file = `${cluster.directory}/local.yaml`;
  await writeFile(file, objects.map((object) => JSON.stringify(object)).join("\n---\n"));
  await writeFile(`${file}.secrets`, "PASSWORD=staple\n");
  expect((await krt("local", "run", file)).err).toContain("--secret PASSWORD");
  const { out, err } = await krt("local", "run", file, "--secret-file", `${file}.secrets`, "--follow");
  expect(out + err).toContain("laptop *** 6");
});
