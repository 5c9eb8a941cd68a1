/** Tests every verb for every kind, as `krt VERB KIND/NAME` and as `krt KIND VERB NAME`. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { KubeObject } from "#api/meta.ts";
import * as resources from "#api/resources.ts";
import { reasons } from "#api/status/reasons.ts";
import type { Environment } from "#cli/environment.ts";
import { kinds } from "#cli/kinds/kinds.ts";
import { Capture } from "#cli/testing/capture.ts";
import { events, persistentVolumeClaims } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { ResourceType } from "#kube/resource.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let handler: string;

const krt = (line: string, change?: Partial<Environment>) =>
  krtInProcess(cluster.cluster.kubeconfig, line.trim().split(/ +/), change);

/** Returns the output of a command that must succeed. */
async function output(line: string): Promise<string> {
  const { code, out, err } = await krt(line);
  expect(code, `krt ${line}: ${err}`).toBe(0);
  return out;
}

const create = (resource: ResourceType<KubeObject>, name: string, spec: object, labels = { test: name }) =>
  cluster.create<KubeObject & { spec?: object }>(resource, { metadata: { name, namespace, labels }, spec });

const steps = [{ name: "say", run: "echo hello" }];
const jobs = { a: { "runs-on": "bash", steps } };
const gated = { a: { "runs-on": "bash", steps: [{ name: "gate", suspend: {} }] } };

beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(resources.runtimes, bashRuntime({ capacity: { resources: { runs: 16 } } }));
  await cluster.ready("bash", 1);
  handler = join(cluster.directory, "handler.sh");
  await writeFile(handler, "handle() { echo hello >&2; echo 1; }\n");
  await cluster.create(resources.workflows, { metadata: { name: "template", namespace }, spec: { jobs } });
  await cluster.create(resources.workflowRuns, workflowRun("gated", gated));
  await output("session start --name source");
});
afterAll(() => cluster?.stop());

interface Case {
  /** Creates an object with the label `test=NAME`. */
  create(name: string): Promise<unknown>;
  /** The words for `KIND VERB`, in which `*` is the verb. */
  readonly command: string;
  /** Lets the object produce a log and reach the state that `wait` waits for. */
  finish?(name: string): Promise<unknown>;
  readonly waited: string;
  /** The log, or a part of the advice for a kind without logs. */
  readonly logs: { readonly out: string; readonly err?: unknown } | { readonly advice: string };
}

const succeeded = "ended as Succeeded";
const ready = "is ready";
const noLogs = { advice: "krt describe" };
const named = (name: string) => `--name ${name} --label test=${name}`;

const cases: Record<keyof typeof kinds, Case> = {
  runs: {
    create: (name) => output(`run -d ${named(name)} -- echo hello`),
    command: "runs *",
    waited: succeeded,
    logs: { out: "hello\n" },
  },
  sessions: {
    create: (name) => output(`session start ${named(name)}`),
    command: "session *",
    finish: (name) => output(`session exec session/${name} echo hello`).then(() => output(`session close ${name}`)),
    waited: succeeded,
    logs: { advice: "krt session attach" },
  },
  workflowruns: {
    create: (name) => output(`workflow run template ${named(name)}`),
    command: "workflow *",
    waited: succeeded,
    logs: { out: "a/say | hello\n" },
  },
  workflows: {
    create: (name) => create(resources.workflows, name, { jobs }),
    command: "workflow * --templates",
    waited: ready,
    logs: { advice: "krt workflow list --workflow" },
  },
  functions: {
    create: (name) => output(`function deploy ${handler} ${named(name)}`),
    command: "function *",
    finish: (name) => output(`function call ${name} 1`),
    waited: ready,
    logs: { out: "", err: expect.stringMatching(/^\[function-\S+\] hello\n$/) },
  },
  batches: {
    create: (name) => output(`map -d --count 2 ${named(name)} -- echo`),
    command: "batch *",
    waited: succeeded,
    logs: { advice: "krt batch results" },
  },
  runtimes: {
    create: (name) => create(resources.runtimes, name, bashRuntime({ replicas: 0 }).spec),
    command: "runtime *",
    waited: ready,
    logs: { advice: "kubectl logs" },
  },
  persistentworkspaces: {
    create: (name) => create(resources.persistentWorkspaces, name, { runtime: "bash" }),
    command: "persistentworkspace *",
    waited: ready,
    logs: noLogs,
  },
  sessionsnapshots: {
    create: (name) => output(`session snapshot create source ${named(name)}`),
    command: "session snapshot *",
    waited: ready,
    logs: noLogs,
  },
  actions: {
    create: (name) => create(resources.actions, name, { steps }),
    command: "action *",
    waited: ready,
    logs: noLogs,
  },
  workflowactions: {
    create: (name) => create(resources.workflowActions, name, { workflowRef: { name: "gated" }, action: "Suspend" }),
    command: "workflowaction *",
    waited: succeeded,
    logs: noLogs,
  },
};

const exists = async (resource: ResourceType<KubeObject>, name: string) => {
  const found = await ignoreNotFound(cluster.get(resource, name));
  return found !== undefined && found.metadata.deletionTimestamp === undefined;
};

describe.each(Object.keys(cases) as (keyof typeof kinds)[])("%s", (plural) => {
  const { create, command, finish, waited, logs } = cases[plural];
  const { word, title, resource, spellings } = kinds[plural];

  test.each(["verb first", "kind first"])("every verb works with the %s", async (form) => {
    const name = `${word}-${form.slice(0, 4)}`;
    const isVerbFirst = form === "verb first";
    const onKind = (verb: string) => (isVerbFirst ? `${verb} ${plural}` : command.replace("*", verb));
    const onObject = (verb: string) => (isVerbFirst ? `${verb} ${word}/${name}` : `${onKind(verb)} ${name}`);
    await create(name);

    const row = new RegExp(`^NAMESPACE +NAME .*\\ndefault +${name} .*\\n$`);
    expect(await output(`${onKind("list")} -A -l test=${name}`)).toMatch(row);
    const printed = await output(`${onKind("list")} -l test=${name} -o name`);
    expect(printed).toBe(`${resource.kind.toLowerCase()}.kruntimes.io/${name}\n`);
    expect(JSON.parse(await output(`${onObject("get")} -o json`))).toMatchObject({
      kind: resource.kind,
      metadata: { name },
    });
    for (const spelling of spellings) expect(await output(`get ${spelling} ${name} -o name`)).toBe(printed);

    for (const line of [`${onKind("list")} -l test=${name}`, onObject("get")]) {
      const out = new Capture();
      const interrupt = new AbortController();
      const watching = krt(`${line} --watch -o jsonpath={.metadata.name}={.metadata.labels.seen};`, {
        out,
        interrupted: interrupt.signal,
      });
      await expect.poll(() => out.text).toContain(`${name}=`);
      const lineLength = String(line.length);
      await cluster.client.of(resource).patch({ name, namespace }, { metadata: { labels: { seen: lineLength } } });
      await expect.poll(() => out.text).toContain(`${name}=${lineLength};`);
      interrupt.abort();
      expect((await watching).code).toBe(130);
    }

    await finish?.(name);
    expect(await output(onObject("wait"))).toBe(`${title} ${name} ${waited}\n`);
    expect(await output(`wait ${printed}`)).toContain(`${name} ${waited}`);
    expect(await output(onObject("describe"))).toMatch(new RegExp(`^Name: +${name}\\n.*^Labels: .*test=${name}`, "ms"));
    expect(await output(onObject("explain"))).toMatch(new RegExp(`^${resource.kind} ${name} is (?!Pending)`));
    if ("out" in logs) await expect.poll(() => krt(onObject("logs"))).toMatchObject({ code: 0, ...logs });
    else expect(await krt(onObject("logs"))).toMatchObject({ code: 2, err: expect.stringContaining(logs.advice) });

    expect(await output(`${isVerbFirst ? "delete" : onKind("delete")} ${printed}`)).toMatch(/ deleted\n$/);
    expect(await exists(resource, name)).toBe(false);
    for (const verb of ["get", "describe", "wait", "delete", "explain"]) {
      const missing = { code: 5, err: expect.stringContaining(`${title} "${name}-x" not found`) };
      expect(await krt(`${onObject(verb)}-x`), verb).toMatchObject(missing);
    }
  });
});

test("delete does not guess between a Workflow and a WorkflowRun", async () => {
  await create(resources.workflows, "twin", { jobs });
  await create(resources.workflowRuns, "twin", { jobs: gated });
  const left = () => Promise.all([exists(resources.workflows, "twin"), exists(resources.workflowRuns, "twin")]);
  for (const line of ["workflow delete twin", "delete workflow twin", "delete workflow -l test=twin"])
    expect((await krt(line)).code, line).toBe(2);
  expect((await krt("delete twin")).err).toContain("twin is a Workflow and a WorkflowRun. Specify workflow/twin or");
  expect(await left()).toEqual([true, true]);
  await output("workflow delete -l test=twin");
  await expect.poll(() => ignoreNotFound(cluster.get(resources.workflowRuns, "twin"))).toBeUndefined();
  expect((await krt("workflow delete twin")).code).toBe(5);
  expect(await left()).toEqual([true, false]);
});

test("an archived run can be read and waited for, and delete leaves it in the archive", async () => {
  await output("workflow run template --name old --follow");
  await output("delete wfr old");
  await expect.poll(() => ignoreNotFound(cluster.get(resources.workflowRuns, "old"))).toBeUndefined();
  expect(await krt("delete wfr/old")).toMatchObject({ code: 5, err: expect.stringContaining("delete-archived old") });
  expect(await output("wait wfr/old")).toBe("WorkflowRun old ended as Succeeded\n");
  expect(await output("describe wfr/old")).toMatch(/^Jobs:\n.*say/ms);
});

test("a command for one kind does not touch other objects", async () => {
  await output("run --name task -- true");
  expect(await krt("session delete task")).toMatchObject({ code: 5, err: expect.stringContaining("is not a session") });
  for (const line of ["delete function/task", "function delete run/task"]) expect((await krt(line)).code, line).toBe(5);
  for (const line of ["batch delete run/task", "delete task pod/a", "delete runs --selector="])
    expect((await krt(line)).code, line).toBe(2);
  expect(await exists(resources.runs, "task")).toBe(true);
});

test("a Run that has the name of a kind keeps its meaning", async () => {
  for (const name of ["batch", "other"]) await cluster.create(resources.runs, bashRun(name, "true"));
  expect(await output("delete batch other")).toBe("Run batch deleted\nRun other deleted\n");
});

async function createFunctionRun(name: string, labels: Record<string, string> = {}): Promise<void> {
  const source = { inline: "handle() { echo 1; }", inlinePath: "script.sh" };
  const spec = { runtime: "bash", source, mode: { function: { handler: "script.handle" } } };
  await cluster.create(resources.runs, { metadata: { name, namespace, labels }, spec });
  await cluster.until(resources.runs, name, ({ status }) => status?.phase === "Ready");
}

test("a function that is a single Run has the verbs of a Function", async () => {
  await createFunctionRun("single", { test: "single" });
  const printed = await output("function list -l test=single -o name");
  expect(printed).toBe("run.kruntimes.io/single\n");
  expect(await output("function wait single")).toBe("Function single is ready\n");
  expect(await output("describe function/single")).toMatch(/^Phase: +Ready$/m);
  expect(await output(`function delete ${printed}`)).toBe("Function single deleted\n");
  expect(await exists(resources.runs, "single")).toBe(false);
});

test("a filter that selects a failed Function does not delete the Run that still serves its calls", async () => {
  await createFunctionRun("moving");
  const template = {
    spec: {
      runtime: "bash",
      source: { inline: "exit 1", inlinePath: "script.sh" },
      mode: { function: { handler: "script.handle" } },
    },
  };
  await create(resources.functions, "moving", { template });
  expect(await output("function delete -l test=moving")).toBe("Function moving deleted\n");
  expect([await exists(resources.functions, "moving"), await exists(resources.runs, "moving")]).toEqual([false, true]);
});

test("--label applies to the runs in a file, and adds to the labels of a deployed Function", async () => {
  const file = join(cluster.directory, "run.json");
  const typeMeta = { apiVersion: "kruntimes.io/v1alpha1", kind: "WorkflowRun" };
  await writeFile(
    file,
    JSON.stringify({ ...typeMeta, metadata: { name: "both", labels: { a: "1" } }, spec: { jobs } }),
  );
  await output(`workflow run -f ${file} --label b=2`);
  for (const label of ["a=1", "b=2"]) await output(`function deploy ${handler} --name both --label ${label}`);
  for (const kind of ["wfr", "fn"]) expect(await output(`list ${kind} -l a=1,b=2 -o name`)).toMatch(/\/both\n$/);
});

test("wait exits with 1 for a failure, and with 3 at its timeout", async () => {
  await output("map -d --count 1 --name bad -- false");
  await create(resources.workflowRuns, "bad", {
    jobs: { a: { "runs-on": "bash", steps: [{ name: "s", run: "false" }] } },
  });
  const template = { spec: { containers: [{ name: "runtime", image: "debian" }] } };
  await create(resources.runtimes, "unused", { replicas: 0, template });
  await create(resources.persistentWorkspaces, "unbound", { runtime: "unused" });
  await writeFile(`${handler}.bad.sh`, "exit 1\n");
  await krt(`function deploy ${handler}.bad.sh --name bad`);
  const failed = await krt("wait batch/bad wfr/bad fn/bad");
  expect(failed.code).toBe(1);
  expect(failed.err).toMatch(
    /Batch bad ended as Failed.*WorkflowRun bad ended as Failed.*Function bad is not ready: RevisionFailed/s,
  );
  expect(await output("list batches --phase failed -r bash -o name")).toBe("batch.kruntimes.io/bad\n");
  expect(await krt("wait pw/unbound --timeout 50ms")).toMatchObject({
    code: 3,
    err: expect.stringContaining("did not become ready"),
  });
});

test("a watched table shows a session that ends, and reports its deletion", async () => {
  const out = new Capture();
  const err = new Capture();
  const interrupt = new AbortController();
  const watching = krt("session list --watch", { out, err, interrupted: interrupt.signal });
  await expect.poll(() => out.text).toMatch(/^NAME +PHASE .*\nsource +Ready /);
  await output("session close source");
  await expect.poll(() => out.text).toMatch(/^source +Succeeded /m);
  expect(await output("session list -o name")).toBe("");
  expect(await output("session list --all -o name")).toBe("run.kruntimes.io/source\n");
  await output("session delete source");
  await expect.poll(() => err.text).toBe("Session source was deleted\n");
  interrupt.abort();
  await watching;
  expect(out.text.match(/^NAME/gm)).toHaveLength(1);
  expect(await krt("list --watch -l =")).toMatchObject({ code: 2, out: "" });
});

test("every reason in the objects and Events of these tests can be explained", async () => {
  const all = [...resources.ownResources, events] as readonly ResourceType<KubeObject>[];
  const lists = await Promise.all(all.map((resource) => cluster.client.of(resource).list({ namespace })));
  const found = [...JSON.stringify(lists).matchAll(/"reason":"(\w+)"/g)].map(([, reason = ""]) => reason);
  expect(found).toContain("MinimumReplicasAvailable");
  expect([...new Set(found)].filter((reason) => !Object.hasOwn(reasons, reason))).toEqual([]);
});
