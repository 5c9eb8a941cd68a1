/** What GitHub Actions has, in our own kinds. */
import { existsSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { actions, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess, withInput } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({}, "debian-12-1"));
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
const job = (steps: StepSpec[], more: JobSpec = {}): JobSpec => ({
  container: "docker.io/debian:12.1",
  steps,
  ...more,
});

async function ended(name: string, jobs: Record<string, JobSpec>) {
  await cluster.create(workflowRuns, workflowRun(name, jobs));
  return (await cluster.workflowFinished(name)).status;
}

test.concurrent("steps hand each other variables and programs, and leave a summary", async () => {
  const first = `mkdir bin; ln -s /bin/sh bin/own; echo "$PWD/bin" >> $KRUNTIME_PATH; printf 'A=file\\nB=file\\n' >> $GITHUB_ENV`;
  const second = `own -c 'echo $A $B $CI \${PWD##*/}'; echo "# Done" > $GITHUB_STEP_SUMMARY; echo v=1 >> $GITHUB_OUTPUT`;
  const steps = [
    { name: "Set it up", run: first, "working-directory": "." },
    { id: "it", run: second, env: { B: "step" } },
  ];
  const more = {
    env: { A: "job" },
    defaults: { run: { "working-directory": "bin" } },
    outputs: { v: "${{ steps.it.outputs.v }}" },
  };
  expect((await ended("files", { a: job(steps, more) }))?.jobs?.a).toMatchObject({
    outputs: { v: "1" },
    steps: [{ name: "Set-it-up" }, {}],
  });
  expect(await krt("logs", "wfr/files")).toMatchObject({
    out: "a/it | file step true bin\n",
    err: "a/it * summary:\na/it * # Done\n",
  });
});

test.concurrent("a server of one step is there for the next, may print, and ends with the job", async ({ expect }) => {
  const server = "while echo alive; do touch beat; sleep 0.02; done & echo pid=$! >> $KRUNTIME_OUTPUTS";
  const client = "for _ in 1 2; do rm beat; until [ -e beat ]; do sleep 0.02; done; done";
  const status = await ended("server", { a: job([{ run: server }, { run: client, "timeout-minutes": 0.5 }]) });
  expect(status?.phase).toBe("Succeeded");
  await expect.poll(() => existsSync(`/proc/${status?.jobs?.a?.steps?.[0]?.outputs?.pid}/cwd`)).toBe(false);
});

test.concurrent("the variables of a step's discarded attempt are not visible", async () => {
  const discarded = "touch tried; echo A=discarded >> $KRUNTIME_ENV; echo /discarded >> $KRUNTIME_PATH; exit 1";
  const steps = [
    { run: "echo A=first >> $KRUNTIME_ENV" },
    { run: `[ -e tried ] || { ${discarded}; }; echo B=$A >> $KRUNTIME_ENV`, retry: { attempts: 2 } },
    { run: "printf 'a=%s\\nb=%s\\npath=%s\\n' $A $B \"$PATH\" >> $KRUNTIME_OUTPUTS" },
  ];
  expect((await ended("discarded", { a: job(steps) }))?.jobs?.a?.steps?.[2]?.outputs).toEqual({
    a: "first",
    b: "first",
    path: expect.not.stringContaining("/discarded"),
  });
});

const cleanup = { if: "always()", run: 'echo "seen=$KEPT,$ADDED" >> $KRUNTIME_OUTPUTS' };

test.concurrent.each([
  ["broken", "echo horse >> $KRUNTIME_ENV", /KRUNTIME_ENV.*line 1: "..." is neither/],
  ["reserved", "echo HOME=/ >> $KRUNTIME_ENV", /HOME is set by kruntimes/],
  ["link", "ln -s /proc/self/environ $KRUNTIME_ENV", /cannot be read/],
])("a malformed entry fails the step that wrote it, and cleanup runs: %s", async (name, script, why) => {
  const steps = [{ run: `echo id=7 >> $KRUNTIME_OUTPUTS; ${script}` }, { run: "true" }, cleanup];
  expect((await ended(name, { a: job(steps) }))?.jobs?.a?.steps).toMatchObject([
    { reason: "OutputsInvalid", message: expect.stringMatching(why), outputs: { id: "7" } },
    { phase: "Skipped" },
    { phase: "Succeeded" },
  ]);
});

test.concurrent("a malformed entry fails its step before a conditional step can miss the variable", async () => {
  const write = { run: "printf 'KEPT=1\\nTARGET staging\\n' >> $KRUNTIME_ENV" };
  const deploy = { if: "run.attempt == 1", run: 'echo "deploying to ${TARGET:-production}"' };
  expect((await ended("conditional", { a: job([write, deploy, cleanup]) }))?.jobs?.a).toMatchObject({
    phase: "Failed",
    steps: [{ reason: "OutputsInvalid" }, { phase: "Skipped" }, { outputs: { seen: "1," } }],
  });
});

const title = "${{ steps.read.outputs.title }}";

test.concurrent.each<[string, StepSpec, string?]>([
  ["expression", { run: `echo "TITLE=${title}" >> $KRUNTIME_ENV` }],
  ["output", { env: { T: title }, run: 'echo "title=$T" >> $KRUNTIME_OUTPUTS' }],
  ["embedded", { env: { LIST: `TITLE=${title}` }, run: 'echo "$LIST" >> $KRUNTIME_ENV' }],
  ["computed", { run: `echo "\${{ format('T={0}', fromJSON(steps.read.outputs.json)[0]) }}" >> $KRUNTIME_ENV` }],
  ["exported", { run: 'echo "TITLE=$title" >> $KRUNTIME_ENV' }, "$KRUNTIME_ENV"],
])("a line break in a value adds no entry: %s", async (name, step, file = "$KRUNTIME_OUTPUTS") => {
  const json = `echo 'json=["Other\\nADDED=2"]' >> $KRUNTIME_OUTPUTS`;
  const read = `${json}; echo KEPT=1 >> $KRUNTIME_ENV; printf 'title<<END\\nFix\\nADDED=1\\nEND\\n' >> ${file}`;
  expect((await ended(name, { a: job([{ id: "read", run: read }, step, cleanup]) }))?.jobs?.a?.steps).toMatchObject([
    { phase: "Succeeded" },
    { reason: "OutputsInvalid", message: expect.stringContaining("would add an entry") },
    { outputs: { seen: "1," } },
  ]);
});

test.concurrent("a line break that arrives through an Action or a called Workflow adds no entry", async () => {
  const metadata = { name: "titled", namespace };
  const inputs = { title: {} };
  const steps = [{ name: "write", run: 'echo "TITLE=${{ inputs.title }}" >> $KRUNTIME_ENV' }];
  await cluster.create(actions, { metadata, spec: { inputs, steps } });
  await cluster.create(workflows, { metadata, spec: { inputs, jobs: { a: job([...steps, cleanup]) } } });
  const call = { uses: "titled", with: { title: "Fix\nADDED=1" } };
  const parent = await ended("passed", { a: job([call, cleanup]), call });
  const child = await cluster.workflowFinished(parent?.jobs?.call?.workflowRunName ?? "");
  for (const status of [parent, child.status]) {
    expect(status?.jobs?.a?.steps).toMatchObject([{ phase: "Failed" }, { outputs: { seen: "," } }]);
    expect(JSON.stringify(status?.jobs?.a)).toContain("would add an entry");
  }
});

test.concurrent("a Retry continues from the step that wrote a malformed entry", async () => {
  const write = "[ -e tried ] || echo horse >> $KRUNTIME_ENV; touch tried";
  const steps = [{ run: "echo KEPT=1 >> $KRUNTIME_ENV" }, { run: write }, { run: cleanup.run }];
  expect((await ended("repaired", { a: job(steps) }))?.jobs?.a?.steps?.[1]?.reason).toBe("OutputsInvalid");
  expect(await krt("workflow", "retry", "repaired", "--from-failed-step")).toMatchObject({ code: 0 });
  expect((await cluster.workflowFinished("repaired")).status?.jobs?.a?.steps?.[2]?.outputs).toEqual({ seen: "1," });
});

test.concurrent("a missing working directory fails the job", async () => {
  const status = await ended("nowhere", { a: job([{ run: "true", "working-directory": "absent" }]) });
  expect(status?.message).toContain("absent");
});

test.concurrent("who runs a workflow sees its name and what failed, and can ask for that again", async () => {
  const jobs = {
    good: job([{ id: "s", run: "echo fine" }]),
    bad: job([{ id: "s", run: "echo ${{ inputs.n }} tests failed; exit 1" }], { needs: "good" }),
  };
  const on = { workflow_dispatch: { inputs: { n: { type: "number" } } } };
  await cluster.create(workflows, {
    metadata: { name: "seen", namespace },
    spec: { true: on, "run-name": "With ${{ inputs.n }}", jobs },
  });
  const [name = ""] = /seen-\w+/.exec((await krt("workflow", "run", "seen", "--set", "n=3")).out) ?? [];
  const { out } = await krt("workflow", "watch", name);
  expect(out).toMatch(/With 3\n.*bad\/s failed: exit code 1\n {2}end of stdout: 3 tests failed\n\nAfter you fix /s);
  expect(out).toMatch(/\nAfter you fix the cause.*\n.* --reuse .*\n$/);
  expect(out.match(/3 tests failed/g)).toHaveLength(1);
  expect((await krt("logs", name, "--failed")).out).toBe("bad/s | 3 tests failed\n");
  expect((await krt("logs", name, "--job", "good")).out).toBe("good/s | fine\n");
  expect((await krt("logs", name, "--job", "god")).err).toMatch(/has no job named "god".*good/s);
  for (const words of [[`workflowrun/${name}`], ["wfr", name], ["runs"]])
    expect((await krt("get", ...words)).out).toContain(name);
});

test.concurrent("gates are answered at the terminal of krt local run, again where the answer does not fit", async () => {
  const steps = [
    { id: "first", suspend: { outputs: { to: { options: ["up", "down"] } } } },
    { id: "second", suspend: {} },
  ];
  const object = {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "WorkflowRun",
    ...workflowRun("gates", { a: job(steps) }),
  };
  const answers = ["", "y", "left", "yes", "up", "n"];
  const { code, out } = await krtInProcess("", ["local", "run", "-"], {
    ...withInput(JSON.stringify(object)),
    ask: async () => answers.shift(),
  });
  expect([code, answers, out]).toEqual([1, [], expect.stringMatching(/to = up.*was rejected/s)]);
});
