/** Tests how actions that krt submits affect running programs and the waiting client. */

import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { runs, runtimes, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import type { Environment } from "#cli/environment.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { tokenUser } from "#local/identities.ts";
import { claim, defaultRuntime, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, defaultRuntime({ capacity: { resources: { runs: 32 } } }));
  await cluster.ready("bash", 1);
});
afterEach(() => {
  cluster.cluster.api.faults.onRequest = undefined;
});
afterAll(() => cluster.stop());

const krt = (args: readonly string[], change?: Partial<Environment>) =>
  krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...args], change);

const oneStep = (script: string): JobSpec => ({ "runs-on": "bash", steps: [{ name: "one", run: script }] });

/** Starts a run and waits until its program reports that it is ready. */
async function begin(name: string, script: string): Promise<string> {
  await cluster.create(workflowRuns, workflowRun(name, { a: oneStep(script) }));
  const run = await cluster.until(
    workflowRuns,
    name,
    ({ status }) => status?.jobs?.a?.steps?.[0]?.runName !== undefined,
  );
  const runName = run.status?.jobs?.a?.steps?.[0]?.runName ?? "";
  await cluster.until(runs, runName, ({ status }) => status?.phase === "Running");
  return runName;
}

/** While this is in effect, no controller processes actions. */
function nobodyAnswers(): void {
  cluster.cluster.api.faults.onRequest = ({ resource, verb, subresource }) =>
    resource.startsWith("workflowactions.") && verb === "update" && subresource === "status"
      ? { kind: "internal" }
      : undefined;
}

test.each([
  ["cleans up", `trap 'touch MARKER; exit 0' TERM; touch READY; sleep 300 & wait`, "exited with code 0 after SIGTERM"],
  ["does nothing about it", "touch READY; exec sleep 300", "was terminated by SIGTERM"],
  [
    "does not listen",
    `trap '' TERM; touch READY; sleep 300; sleep 300`,
    "did not exit after SIGTERM and was killed with SIGKILL",
  ],
])(
  "a stopped program that %s ends within the grace period, and the step's message explains how",
  async (what, script, how) => {
    const name = `end-${what.replaceAll(" ", "-")}`;
    const path = (file: string) => `${cluster.directory}/${name}-${file}`;
    const runName = await begin(name, script.replace("MARKER", path("marker")).replace("READY", path("ready")));
    await expect.poll(() => existsSync(path("ready")), { interval: 20 }).toBe(true);
    const reported: (string | undefined)[] = [];
    const watching = new AbortController();
    const events = await cluster.client.of(workflowActions).watch({ namespace, signal: watching.signal });
    expect((await krt(["stop", name, "--message", "enough"])).code).toBe(0);
    // The grace period is 2 s, and the program would otherwise run for 300 s. A deadline in between allows for a busy
    // machine.
    const run = await cluster.workflowFinished(name);
    expect(run.status).toMatchObject({ phase: "Failed", reason: "Stopped" });
    const child = await cluster.get(runs, runName);
    expect(child.status?.message).toMatch(new RegExp(`: enough; the program ${how}$`));
    expect(run.status?.jobs?.a?.steps?.[0]).toMatchObject({ phase: "Cancelled", message: child.status?.message });
    expect(existsSync(path("marker"))).toBe(script.includes("MARKER"));
    for await (const { object } of events) {
      if (!("spec" in object) || object.spec.workflowRef.name !== name) continue;

      reported.push(object.status?.phase);
      if (object.status?.phase === "Succeeded") break;
    }

    watching.abort();
    // A watcher sees each action being created and completed.
    expect(reported).toEqual(["Pending", "Succeeded"]);
  },
);

test("a suspended run starts nothing in a Workflow that its job uses, and the child run reports that", async () => {
  const path = (file: string) => `${cluster.directory}/held-${file}`;
  const steps = [
    { name: "one", run: `until test -e ${path("go")}; do sleep 0.02; done` },
    { name: "two", run: `touch ${path("two")}` },
  ];
  await cluster.create(workflows, {
    metadata: { name: "inner", namespace },
    spec: { jobs: { a: { "runs-on": "bash", steps } } },
  });
  await cluster.create(workflowRuns, workflowRun("held", { call: { uses: "inner" } }));
  const called = await cluster.until(
    workflowRuns,
    "held",
    ({ status }) => status?.jobs?.call?.workflowRunName !== undefined,
  );
  const inner = called.status?.jobs?.call?.workflowRunName ?? "";
  await cluster.until(workflowRuns, inner, ({ status }) => status?.jobs?.a?.steps?.[0]?.phase === "Running");
  expect((await krt(["suspend", "held"])).code).toBe(0);
  await writeFile(path("go"), "");
  await cluster.until(workflowRuns, inner, ({ status }) => status?.jobs?.a?.steps?.[0]?.phase === "Succeeded");
  const below = await krt(["resume", inner]);
  expect(below).toMatchObject({
    code: 1,
    err: expect.stringContaining("WorkflowRun held is suspended, so resume that"),
  });
  expect((await cluster.get(workflowRuns, inner)).status?.jobs?.a?.steps?.[1]?.phase).toBe("Waiting");
  expect((await krt(["resume", "held"])).code).toBe(0);
  expect((await cluster.workflowFinished("held")).status?.phase).toBe("Succeeded");
  expect(existsSync(path("two"))).toBe(true);
});

test("the comment of an approval appears in the description of the run", async () => {
  const steps = [{ name: "ask", suspend: {} }];
  await cluster.create(workflowRuns, workflowRun("commented", { ship: { "runs-on": "bash", steps } }));
  await cluster.until(workflowRuns, "commented", ({ status }) => status?.jobs?.ship?.phase === "Suspended");
  expect((await krt(["resume", "commented", "--message", "the totals\nmatch"])).code).toBe(0);
  expect((await krt(["describe", "commented"])).out).toMatch(/Resume +krt-local +ship\/ask: the totals match/);
});

const flags: readonly (readonly [line: string, spec: Omit<WorkflowActionSpec, "workflowRef">])[] = [
  // On a suspended run, a plain resume approves no gate, so it must come first.
  ["resume", { action: "Resume" }],
  ["suspend", { action: "Suspend" }],
  [
    "resume --node-field-selector name=a/b --set-output x=1 --set-output y=two",
    { action: "Resume", resume: { nodeFieldSelector: "name=a/b", outputParameters: { x: "1", y: "two" } } },
  ],
  ["stop", { action: "Stop" }],
  [
    "stop --message enough --node-field-selector type=Gate",
    { action: "Stop", stop: { message: "enough", nodeFieldSelector: "type=Gate" } },
  ],
  ["terminate", { action: "Terminate" }],
  ["retry", { action: "Retry" }],
  [
    "retry --node-field-selector job=a --restart-successful",
    { action: "Retry", retry: { nodeFieldSelector: "job=a", restartSuccessful: true } },
  ],
];

test.each(flags)("krt workflow %s: every flag reaches the server", async (line, spec) => {
  const exists = await cluster.client.of(workflowRuns).list({ namespace, fieldSelector: "metadata.name=flags" });
  const run = exists.items[0] ?? (await cluster.create(workflowRuns, workflowRun("flags", { a: oneStep("true") })));
  const [verb = "", ...rest] = line.split(" ");
  const { code, out } = await krt([verb, "flags", ...rest, "--no-wait"]);
  expect(code).toBe(0);
  const [, name = ""] = /\(WorkflowAction (\S+)\)/.exec(out) ?? [];
  const action = await cluster.get(workflowActions, name);
  expect(action.spec).toEqual({ workflowRef: { name: "flags", uid: run.metadata.uid }, requester: tokenUser, ...spec });
  // The requester, as the cluster identifies them.
  expect(action.metadata.labels).toEqual({
    "workflows.kruntimes.io/workflow-run": "flags",
    "workflows.kruntimes.io/creator": "krt-local",
  });
  expect(action.metadata.annotations?.["workflows.kruntimes.io/creator"]).toBe("krt-local");
  expect(action.metadata.ownerReferences).toBeUndefined();
});

test("krt workflow retry with a selector or --all selects failed runs", async () => {
  const group = { labels: { group: "again" } };
  for (const [name, script] of Object.entries({ good: "true", bad: "false" })) {
    const run = workflowRun(name, { a: oneStep(script) });
    await cluster.create(workflowRuns, { ...run, metadata: { ...run.metadata, ...group } });
    await cluster.workflowFinished(name);
  }

  const { code, out } = await krt(["retry", "--selector", "group=again", "--no-wait"]);
  expect(code).toBe(0);
  expect(out).toContain("bad");
  expect(out).not.toContain("good");
});

test("an action that is deleted while krt waits ends the command with 5 and its name", async () => {
  await begin("deleted", "sleep 300");
  nobodyAnswers();
  const waiting = krt(["stop", "deleted"]);
  const owned = async () => {
    const { items } = await cluster.client.of(workflowActions).list({ namespace });
    return items.find(({ spec }) => spec.workflowRef.name === "deleted")?.metadata;
  };

  await expect.poll(owned, { interval: 20 }).toBeDefined();
  const metadata = await owned();
  if (metadata !== undefined) await cluster.client.of(workflowActions).delete(metadata);

  const ended = await waiting;
  expect(ended.code).toBe(5);
  expect(ended.err).toContain(`Stop of deleted: WorkflowAction ${metadata?.name} was deleted before it was processed`);
});

test("Ctrl-C while krt waits is not a timeout, and the action remains and is named", async () => {
  await begin("left", "sleep 300");
  nobodyAnswers();
  const interrupted = new AbortController();
  const waiting = krt(["suspend", "left"], { interrupted: interrupted.signal });
  const listActions = async () => {
    const { items } = await cluster.client.of(workflowActions).list({ namespace });
    return items.some(({ spec }) => spec.workflowRef.name === "left");
  };

  await expect.poll(listActions, { interval: 20 }).toBe(true);
  interrupted.abort();
  const ended = await waiting;
  expect(ended.code).toBe(130);
  expect(ended.err).toMatch(/stopped waiting for WorkflowAction left-suspend-\w+/);
  expect(ended.err).not.toContain("not processed within");
});

test("a selector or --all that matches nothing is an error", async () => {
  const cases = [
    ["suspend", "-l", "no=such"],
    ["resume", "-l", "no=such"],
    ["stop", "-l", "no=such"],
    ["terminate", "-l", "no=such"],
    ["retry", "-l", "no=such"],
    ["retry", "--all", "-n", "empty"],
  ];
  for (const args of cases) {
    const { code, out, err } = await krt(args);
    expect([code, out], args.join(" ")).toEqual([2, ""]);
    expect(err, args.join(" ")).toMatch(
      /^krt: found no WorkflowRuns to \w+ in namespace \w+\n {5}Nothing was changed.\n$/,
    );
  }
});

test("krt workflow watch does not hang on a missing or deleted run", async () => {
  expect((await krt(["watch", "nobody"])).code).not.toBe(0);
  await begin("going", "sleep 300");
  const watching = krt(["watch", "going"]);
  await cluster.client.of(workflowRuns).delete({ name: "going", namespace });
  expect((await watching).code).not.toBe(0);
});

test("the log of a workflow with very short jobs has every line, in order for each job", async () => {
  const ids = Array.from({ length: 20 }, (_, index) => `j${index}`);
  const jobs = Object.fromEntries(ids.map((id) => [id, oneStep(`echo ${id} begins; sleep 0.1; echo ${id} ends`)]));
  await cluster.create(workflowRuns, workflowRun("many", jobs));
  const { code, out } = await krtInProcess(cluster.cluster.kubeconfig, ["logs", "-f", "workflowrun/many"]);
  expect(code).toBe(0);
  const lines = out.trimEnd().split("\n");
  expect(lines).toHaveLength(40);
  for (const id of ids) {
    expect(lines.filter((line) => line.startsWith(`${id}/one |`))).toEqual([
      `${id}/one | ${id} begins`,
      `${id}/one | ${id} ends`,
    ]);
  }
});
