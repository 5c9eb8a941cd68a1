/** Tests what `krt workflow run -f` and `krt workflow deploy` store, and how trials combine with other features. */
import { mkdir, mkdtemp, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { Agent, request } from "undici";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { stringify } from "yaml";
import { gatewayAddress } from "#api/gateway/api.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { annotations, apiVersion } from "#api/labels.ts";
import { actions, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { configMaps, persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { signatureHeader } from "#test/support/signature.ts";
import { timestamp } from "#util/time.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

const krt = (line: string) => krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...line.split(" ")]);

async function succeeds(line: string): Promise<{ out: string; err: string }> {
  const { code, out, err } = await krt(line);
  expect(code, `${out}${err}`).toBe(0);
  return { out: out.trim(), err };
}

async function fileOf(...objects: object[]): Promise<string> {
  const file = join(await mkdtemp(join(cluster.directory, "files-")), "workflow.yaml");
  await writeFile(file, objects.map((object) => stringify(object)).join("---\n"));
  return file;
}

const manifest = (kind: string, name: string, spec: object) => ({ apiVersion, kind, metadata: { name }, spec });
const workflow = (name: string, spec: object) => manifest("Workflow", name, spec);
const settings = (name: string, value: string) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name },
  data: { value },
});
const running = (run: string): WorkflowSpec => ({ jobs: { main: { "runs-on": "bash", steps: [{ run }] } } });
const yearly = (run: string): WorkflowSpec => ({ on: { schedule: [{ cron: "0 0 29 2 *" }] }, ...running(run) });
const missing = { code: 404 };

const pause = (name: string) =>
  cluster.client
    .of(workflows)
    .patch({ name, namespace }, { spec: { on: { schedule: [{ cron: "0 0 29 2 *", suspend: true }] } } });

test("running a file stores no Workflow, and replaces none, whoever has created it", async () => {
  const file = await fileOf(workflow("plain", yearly("echo draft")));
  expect((await succeeds(`run -f ${file}`)).err).toContain(`workflow deploy -f ${file}`);
  expect(await krt("run plain")).toMatchObject({ code: 5, err: expect.stringContaining("workflow deploy -f FILE") });

  const { spec } = await cluster.create(workflows, { metadata: { name: "plain", namespace }, spec: running("true") });
  expect((await succeeds(`run -f ${file} --follow`)).out).toContain("| draft");
  expect((await cluster.get(workflows, "plain")).spec).toEqual(spec);
});

test("a WorkflowRun in a file is a trial only if it uses a definition from the files, or with --trial", async () => {
  await succeeds(`deploy -f ${await fileOf(workflow("stored", running("true")))}`);
  const run = { ...manifest("WorkflowRun", "", { workflowRef: { name: "stored" } }), metadata: { generateName: "r-" } };
  async function trialOf(flags: string, ...others: object[]) {
    const { out } = await succeeds(`run -f ${await fileOf(run, ...others)}${flags}`);
    return (await cluster.get(workflowRuns, out)).spec.trial;
  }

  expect(await trialOf("")).toBeUndefined();
  expect(await trialOf("", workflow("unused", running("true")))).toBeUndefined();
  expect(await trialOf(" --trial")).toBeDefined();
  expect(await trialOf("", workflow("stored", running("true")))).toHaveProperty("workflows.stored");
  await expect(cluster.get(workflows, "unused")).rejects.toMatchObject(missing);
});

test("--name names the run of a file, unless the file starts several runs", async () => {
  const one = workflow("named", running("true"));
  expect((await succeeds(`run -f ${await fileOf(one)} --trial --name first-try`)).out).toBe("first-try");
  const two = await fileOf(one, workflow("another", running("true")));
  expect((await krt(`run -f ${two} --name both`)).err).toContain("the files start 2 runs");
  expect((await krt(`run -f ${await fileOf(one)} --name first-try`)).err).toContain("already exists");
  await expect(cluster.get(workflows, "named")).rejects.toMatchObject(missing);
});

test("a draft of a deployed Workflow runs as a trial, which changes no object and no result", async () => {
  const deployed = await fileOf(settings("nightly", "deployed"), workflow("nightly", yearly("echo deployed")));
  await succeeds(`deploy -f ${deployed}`);
  const { spec } = await pause("nightly");
  const draft = await fileOf(
    settings("nightly", "draft"),
    settings("added", "draft"),
    workflow("nightly", yearly("exit 1")),
  );
  const trial = await succeeds(`run -f ${draft}`);
  expect(trial.err).toContain(`workflow deploy -f ${draft}`);
  expect((await cluster.workflowFinished(trial.out)).status?.phase).toBe("Failed");
  expect((await cluster.get(configMaps, "nightly")).data).toEqual({ value: "deployed" });
  expect((await cluster.get(configMaps, "added")).data).toEqual({ value: "draft" });
  expect((await succeeds("list")).out).toMatch(new RegExp(`${trial.out} +nightly\\(trial\\)`));

  const regular = await succeeds("run nightly");
  const stored = await cluster.until(workflows, "nightly", ({ status }) => status?.lastRun?.name === regular.out);
  expect(stored.spec).toEqual(spec);
  expect(stored.status?.lastFailureTime).toBeUndefined();
});

test("deploying over kubectl updates its record, keeps the pause and starts no run", async () => {
  const metadata = { name: "applied", namespace, annotations: { [annotations.lastApplied]: "{}" } };
  await cluster.create(workflows, { metadata, spec: yearly("echo 1") });
  await pause("applied");
  const run = manifest("WorkflowRun", "applied", { workflowRef: { name: "applied" } });
  const file = await fileOf(workflow("applied", yearly("echo 2")), run);
  expect((await succeeds(`deploy ${file}`)).out).toMatch(/configured\n.*is suspended.*\nWorkflowRun applied skipped/);
  const stored = await cluster.get(workflows, "applied");
  expect(JSON.parse(stored.metadata.annotations?.[annotations.lastApplied] ?? "").spec).toEqual(yearly("echo 2"));
  expect((await succeeds(`deploy ${file}`)).out).toContain("Workflow applied unchanged");
  await expect(cluster.get(workflowRuns, "applied")).rejects.toMatchObject(missing);
});

const misspelled = { jobs: { main: { "runs-on": "bash", steps: [{ run: "true", timeuot: "1s" }] } } };
const atTypo = /workflow\.yaml:18:\d+: Workflow invalid: .*timeuot: unknown field\. Did you mean/;

test.each([
  ["run", { inputs: { date: { required: true } }, ...running("true") }, /Add --set date=VALUE/],
  ["run", { jobs: { main: { uses: "nowhere" } } }, /nowhere/],
  ["run", misspelled, atTypo],
  ["run --trial", misspelled, atTypo],
  ["deploy", misspelled, atTypo],
  ["deploy", { source: { path: "nowhere" }, ...running("true") }, /nowhere/],
])("%s stores nothing if validation fails (%#)", async (command, spec, message) => {
  const { code, err } = await krt(`${command} -f ${await fileOf(settings("invalid", ""), workflow("invalid", spec))}`);
  expect(err).toMatch(message);
  expect(code).not.toBe(0);
  await expect(cluster.get(configMaps, "invalid")).rejects.toMatchObject(missing);
  await expect(cluster.get(workflows, "invalid")).rejects.toMatchObject(missing);
});

test("a file with a source and an artifact input runs as a trial, and can be deployed", async () => {
  const steps = [{ artifacts: [{ from: "inputs.data", path: "data" }], run: "cat code.txt data" }];
  const spec = {
    source: { path: "src" },
    inputs: { data: { type: "artifact" } },
    jobs: { main: { "runs-on": "bash", steps } },
  };
  const file = await fileOf(workflow("sourced", spec));
  await mkdir(join(dirname(file), "src"));
  await writeFile(join(dirname(file), "src/code.txt"), "my code\n");
  const output = /my code\n.*apiVersion/;
  expect((await succeeds(`run -f ${file} --upload data=${file} --follow`)).out).toMatch(output);
  await expect(cluster.get(workflows, "sourced")).rejects.toMatchObject(missing);
  await succeeds(`deploy -f ${file}`);
  expect((await succeeds(`run sourced --upload data=${file} --follow`)).out).toMatch(output);
});

async function deployWithSource(name: string, on: object): Promise<void> {
  const file = await fileOf(workflow(name, { source: { path: "." }, on, ...running("test -s workflow.yaml") }));
  await succeeds(`deploy ${file}`);
}

async function lastResult(name: string): Promise<string | undefined> {
  const stored = await cluster.until(workflows, name, ({ status }) => status?.lastRun !== undefined);
  return stored.status?.lastRun?.result;
}

test("a scheduled run gets the deployed source", async () => {
  await deployWithSource("scheduled", { schedule: [{ cron: "* * * * *" }] });
  const stored = await cluster.until(workflows, "scheduled", ({ status }) => status?.schedules !== undefined);
  onTestFinished(async () => void (await cluster.client.of(workflows).delete(stored.metadata)));
  // Backdating the schedule starts a run for a missed time, so the test does not wait for the next minute.
  const schedules = stored.status?.schedules?.map((entry) => ({ ...entry, since: timestamp(Date.now() - 120_000) }));
  await cluster.client.of(workflows).patch(stored.metadata, { status: { schedules } }, { subresource: "status" });
  expect(await lastResult("scheduled")).toBe("Succeeded");
});

test("a run that a webhook starts gets the deployed source", async () => {
  const secret = "a-secret-of-enough-length";
  await cluster.create(secrets, { metadata: { name: "webhook-secrets", namespace }, data: { hooked: btoa(secret) } });
  await deployWithSource("hooked", { webhook: {} });
  const { data: address = {} } = await cluster.client.of(configMaps).get(gatewayAddress);
  const dispatcher = new Agent({ connect: { ca: address["ca.crt"] ?? "" } });
  onTestFinished(() => dispatcher.destroy());
  const url = `${address["receiver.url"]}/v1/namespaces/${namespace}/workflows/hooked/webhook`;
  const response = await request(url, {
    method: "POST",
    body: "{}",
    headers: signatureHeader(secret, "{}"),
    dispatcher,
  });
  expect(await response.body.json()).toMatchObject({ result: "Started" });
  expect(await lastResult("hooked")).toBe("Succeeded");
});

test("a run explains that it does not add a ConfigMap to its Runtime, and a deployment adds it", async () => {
  const runtime = bashRuntime({ replicas: 0 }, "edited");
  await cluster.create(runtimes, runtime);
  const env = { VALUE: { valueFrom: { configMapKeyRef: { name: "listed", key: "value" } } } };
  const reader = workflow("reader", { jobs: { main: { "runs-on": "edited", env, steps: [{ run: "true" }] } } });
  const listing = (name: string) =>
    fileOf(manifest("Runtime", "edited", { ...runtime.spec, configMaps: [name] }), reader);
  expect((await krt(`run -f ${await listing("other")}`)).err).toContain("does not list ConfigMap listed");
  expect((await krt(`run -f ${await listing("listed")}`)).err).toContain("a run does not update");
  await expect(cluster.get(workflows, "reader")).rejects.toMatchObject(missing);
  expect((await succeeds(`deploy -f ${await listing("listed")}`)).out).toContain("Runtime edited configured");
});

/** Waits until krt shows the output that the gate declares, and resumes the run that krt names. */
async function approveGate(name: string): Promise<void> {
  await expect.poll(async () => (await krt(`get ${name}`)).out, { timeout: 30_000 }).toContain("The output region");
  const [, child] = /workflow resume (\S+)/.exec((await succeeds(`get ${name}`)).out) ?? [];
  await succeeds(`resume ${child}`);
}

test("a trial keeps its Action and called Workflow through a gate and a Retry from the archive", async () => {
  await cluster.create(workflows, {
    metadata: { name: "middle", namespace },
    spec: { jobs: { call: { uses: "inner" } } },
  });
  const steps = [{ name: "ask", suspend: { outputs: { region: { default: "north" } } } }, { uses: "greet" }];
  const check = {
    needs: "call",
    "runs-on": "bash",
    steps: [{ run: "test ${{ inputs.count }} = 2" }, { uses: "greet" }],
  };
  const file = await fileOf(
    manifest("Action", "greet", { steps: [{ run: "echo hello from the draft" }] }),
    workflow("inner", { jobs: { main: { "runs-on": "bash", steps } } }),
    workflow("outer", { inputs: { count: { type: "number" } }, jobs: { call: { uses: "middle" }, check } }),
  );
  const { out: name } = await succeeds(`run -f ${file} --trial --workflow outer --set count=1`);
  await approveGate(name);
  expect((await cluster.workflowFinished(name)).status?.phase).toBe("Failed");
  await succeeds(`delete ${name}`);
  await expect.poll(async () => (await krt("list")).out, { timeout: 30_000 }).not.toContain(name);
  expect((await succeeds("list-archived")).out).toContain("outer(trial)");

  await succeeds(`retry ${name} --set count=2`);
  // A changed input requires a new approval.
  await approveGate(name);
  expect((await succeeds(`watch ${name} --output`)).out).toMatch(/^check .*hello from the draft/m);
  await expect(cluster.get(actions, "greet")).rejects.toMatchObject(missing);
  await expect(cluster.get(workflows, "outer")).rejects.toMatchObject(missing);
}, 90_000);
