import { afterEach, beforeEach, expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

/** Runs a Workflow with inputs. */
async function run(spec: WorkflowSpec, inputs: Record<string, unknown>): Promise<void> {
  await fixture.plane.create(workflows, { metadata: { name: "wf", namespace }, spec });
  await fixture.plane.create(workflowRuns, {
    metadata: { name: "ci", namespace },
    spec: { workflowRef: { name: "wf" }, inputs },
  });
  await fixture.plane.settle();
}

const retry = (inputs: Record<string, unknown>, more: object = {}) =>
  fixture.requestAction("ci", "Retry", { retry: { inputs, ...more } });
const jobs = async () => (await fixture.status("ci")).jobs ?? {};
const phases = async () => Object.entries(await jobs()).map(([id, { phase }]) => `${id} ${phase}`);
const source = async (id: string) => (await fixture.child("ci", id, "one"))?.spec.source?.inline;

const echoJob = (text: string, more = {}) => ({ ...job([], more), steps: [{ name: "one", run: text }] });
const typed: WorkflowSpec = {
  inputs: {
    region: { type: "choice", options: ["north", "south"], default: "north" },
    count: { type: "number", default: 1 },
    note: {},
  },
  jobs: {
    build: echoJob("true"),
    deploy: echoJob("echo ${{ inputs.region }} ${{ inputs.count }}", { needs: ["build"] }),
    report: echoJob("echo ${{ inputs.note }}", { needs: ["deploy"] }),
  },
};

/** `build` succeeded, `deploy` failed. */
async function failed(): Promise<void> {
  await run(typed, { count: 2, note: "first" });
  await fixture.finish("ci", "build", "one");
  await fixture.finish("ci", "deploy", "one", "Failed");
}

test("the new attempt gets the Retry's inputs with their declared types, and keeps the others", async () => {
  await failed();
  expect(await retry({ region: "south", count: "7" })).toMatchObject({
    phase: "Succeeded",
    message: "WorkflowRun ci was restarted: 2 jobs will run again (deploy and report)",
  });
  const { inputs, attempt } = await fixture.status("ci");
  expect({ inputs, attempt }).toEqual({ inputs: { region: "south", count: 7, note: "first" }, attempt: 2 });
  const env = (await fixture.child("ci", "deploy", "one"))?.spec.env?.map(({ value }) => value);
  expect(env).toEqual(expect.arrayContaining(["south", "7"]));
  await fixture.finish("ci", "deploy", "one");
  await fixture.finish("ci", "report", "one", "Failed");
  // The inputs persist until another Retry changes them.
  await retry({ note: "second" });
  expect((await fixture.status("ci")).inputs).toEqual({ region: "south", count: 7, note: "second" });
  expect((await fixture.target("ci")).spec.inputs).toEqual({ count: 2, note: "first" });
});

test.each([
  [
    "an input that the Workflow does not declare",
    { regoin: "south" },
    'spec.retry.inputs.regoin: Workflow "wf" has no input "regoin". Available inputs: region, count and note.',
  ],
  ["a value of another type", { count: "many" }, 'spec.retry.inputs.count: "many" is not a number. Use a number'],
  [
    "a value that is not an option",
    { region: "east" },
    '"east" is not one of the options. Choose one of north and south.',
  ],
  ["a list", { note: ["a"] }, "spec.retry.inputs.note: "],
])("%s rejects the Retry with advice, and nothing changes", async (_, inputs, message) => {
  await failed();
  const before = await fixture.content("ci");
  const result = await retry(inputs);
  expect(result).toMatchObject({ phase: "Failed", reason: "InvalidInputs" });
  expect(result.message).toContain(message);
  expect(await fixture.content("ci")).toEqual(before);
});

test("a WorkflowRun with inline jobs accepts no inputs", async () => {
  await fixture.run("ci", { a: job(["one"]) });
  await fixture.finish("ci", "a", "one", "Failed");
  expect(await retry({ x: "1" })).toMatchObject({
    reason: "InvalidInputs",
    message: expect.stringContaining("defines its jobs inline, so it has no inputs"),
  });
});

test("a job that used a changed input reruns with its dependents, even if it had succeeded", async () => {
  const spec: WorkflowSpec = {
    inputs: { x: {}, y: {} },
    jobs: {
      uses: echoJob("echo ${{ inputs.x }}"),
      after: echoJob("true", { needs: ["uses"] }),
      other: echoJob("echo ${{ inputs.y }}"),
      bad: echoJob("true"),
    },
  };
  await run(spec, { x: "1", y: "1" });
  for (const id of ["uses", "after", "other"]) await fixture.finish("ci", id, "one");
  await fixture.finish("ci", "bad", "one", "Failed");
  const kept = JSON.stringify((await jobs()).other);
  await retry({ x: "2", y: "1" });
  expect(await phases()).toEqual(["uses Running", "after Waiting", "other Succeeded", "bad Running"]);
  expect(JSON.stringify((await jobs()).other)).toBe(kept);
});

test("inputs that change no value do not affect the rest of the Retry", async () => {
  await failed();
  expect(await retry({ count: "2", region: "north" })).toMatchObject({ phase: "Succeeded" });
  expect((await fixture.status("ci")).inputs).toBeUndefined();
  expect(await phases()).toEqual(["build Succeeded", "deploy Running", "report Waiting"]);
});

test("a selector does not keep jobs that used the old value, and only a changed input reopens a successful run", async () => {
  await failed();
  const result = await retry({ note: "second" }, { nodeFieldSelector: "job=deploy" });
  expect(result).toMatchObject({ phase: "Succeeded" });
  await fixture.finish("ci", "deploy", "one");
  await fixture.finish("ci", "report", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded" });
  expect(await retry({ note: "second" })).toMatchObject({ phase: "Failed", reason: "NothingToRetry" });
  expect(await retry({ note: "third" })).toMatchObject({ phase: "Succeeded" });
  await fixture.plane.settle();
  expect(await phases()).toEqual(["build Succeeded", "deploy Succeeded", "report Running"]);
  expect((await fixture.child("ci", "report", "one"))?.spec.env).toContainEqual({ name: "KRT_EXPR_1", value: "third" });
});

test("the result names a successful job that the new input skips", async () => {
  const jobs = { maybe: echoJob("true", { if: "inputs.deploy" }) };
  await run({ inputs: { deploy: { type: "boolean" } }, jobs }, { deploy: true });
  await fixture.finish("ci", "maybe", "one");
  expect((await retry({ deploy: false }))?.message).toContain("now skipped, without their earlier results: maybe");
});

/** Everything that can read an input: an `if`, a matrix, a job that calls a Workflow, and an output. */
test("conditions, child WorkflowRuns and outputs see the new value", async () => {
  await fixture.plane.create(workflows, {
    metadata: { name: "inner", namespace },
    spec: { inputs: { who: {} }, jobs: { a: echoJob("echo ${{ inputs.who }}") } },
  });
  const spec: WorkflowSpec = {
    inputs: { who: {}, deploy: { type: "boolean" } },
    outputs: { greeted: { value: "${{ inputs.who }}" } },
    jobs: {
      maybe: echoJob("true", { if: "inputs.deploy" }),
      call: { uses: "inner", with: { who: "${{ inputs.who }}" } },
    },
  };
  await run(spec, { who: "anna", deploy: false });
  const inner = async () => (await jobs()).call?.workflowRunName ?? "";
  const first = await inner();
  await fixture.finish(first, "a", "one", "Failed");
  await fixture.plane.settle();
  expect(await phases()).toEqual(["maybe Skipped", "call Failed"]);
  await retry({ who: "berta", deploy: "true" });
  await fixture.plane.settle();
  const second = await inner();
  expect(second).not.toBe(first);
  expect((await fixture.target(second)).spec.inputs).toEqual({ who: "berta" });
  expect(await phases()).toEqual(["maybe Running", "call Running"]);
  await fixture.finish("ci", "maybe", "one");
  await fixture.finish(second, "a", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", outputs: { greeted: "berta" } });
});

test("run outputs that had no value with the old input are recomputed, although no job runs", async () => {
  const spec: WorkflowSpec = {
    inputs: { list: {} },
    outputs: { first: { value: "${{ fromJSON(inputs.list)[0] }}" } },
    jobs: { a: echoJob("true") },
  };
  await run(spec, { list: "no JSON" });
  await fixture.finish("ci", "a", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", reason: "ExpressionFailed" });
  expect(await fixture.requestAction("ci", "Retry")).toMatchObject({ reason: "NothingToRetry" });
  const kept = JSON.stringify(await jobs());
  expect(await retry({ list: '["x"]' })).toMatchObject({
    message: "WorkflowRun ci was restarted: no jobs will run again",
  });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", outputs: { first: "x" } });
  expect(JSON.stringify(await jobs())).toBe(kept);
});

const fan: WorkflowSpec = {
  inputs: { list: { default: '["a","b","c"]' } },
  jobs: {
    first: echoJob("true"),
    m: echoJob("echo ${{ matrix.n }}", {
      needs: ["first"],
      outputs: { last: "${{ steps.one.outputs.n }}" },
      strategy: { matrix: { n: "${{ fromJSON(inputs.list) }}" }, "fail-fast": false },
    }),
    z: echoJob("echo ${{ needs.m.outputs.last }}", { needs: ["m"] }),
  },
};
const done = (n: string) => ["Succeeded", { outputs: { n } }] as const;

/** Instances a and c succeeded, and instance b failed. */
async function fanned(): Promise<void> {
  await run(fan, {});
  await fixture.finish("ci", "first", "one");
  await fixture.finish("ci", "m.0", "one", ...done("a"));
  await fixture.finish("ci", "m.1", "one", "Failed");
  await fixture.finish("ci", "m.2", "one", ...done("c"));
}

const matrix = async () =>
  Object.entries(await jobs())
    .filter(([id]) => id.startsWith("m."))
    .map(([id, { matrix: values, phase, attempt }]) => `${id} ${values?.n} ${phase} ${attempt}`);

test("instances with unchanged values are kept, new ones run, and removed ones keep their history", async () => {
  await fanned();
  const before = await jobs();
  const runsBefore = (await fixture.plane.client.of(runs).list({ namespace })).items.length;
  expect(await retry({ list: '["c","d"]' })).toMatchObject({
    message: "WorkflowRun ci was restarted: 2 jobs will run again (m.1 and z); no longer in the matrix: m.0 and m.1",
  });
  expect(await matrix()).toEqual(["m.0 c Succeeded 1", "m.1 d Running 2"]);
  const after = await jobs();
  expect(after["m.0"]).toEqual({ ...before["m.2"], formerId: "m.2" });
  expect(JSON.stringify(after.first)).toBe(JSON.stringify(before.first));
  expect(after.m).toMatchObject({
    instances: 2,
    former: [
      { id: "m.0", matrix: { n: "a" }, attempts: [{ number: 1, phase: "Succeeded" }] },
      { id: "m.1", matrix: { n: "b" }, attempts: [{ number: 1, phase: "Failed", reason: "StepFailed" }] },
    ],
  });
  // Their Runs are kept for inspection.
  expect((await fixture.plane.client.of(runs).list({ namespace })).items).toHaveLength(runsBefore + 1);
  await fixture.finish("ci", "m.1", "one", ...done("d"));
  expect((await jobs()).m).toMatchObject({ phase: "Succeeded", outputs: { last: "d" } });
  expect(await source("z")).toBeDefined();
  await fixture.finish("ci", "z", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", progress: "4/4" });
});

test("returning values get their history back, and no ID reuses an attempt number", async () => {
  await fanned();
  await retry({ list: '["c","d"]' });
  await fixture.finish("ci", "m.1", "one", "Failed");
  await retry({ list: '["a","b","c","d"]' });
  expect(await matrix()).toEqual(["m.0 a Running 3", "m.1 b Running 3", "m.2 c Succeeded 1", "m.3 d Running 3"]);
  const after = await jobs();
  expect(after.m).not.toHaveProperty("former");
  expect(after["m.1"]?.attempts).toMatchObject([{ number: 1, phase: "Failed" }]);
  expect(after["m.3"]?.attempts).toMatchObject([{ number: 2, phase: "Failed" }]);
});

test("if instances are only removed, the matrix does not run but its dependents do", async () => {
  await fanned();
  expect(await retry({ list: '["a","c"]' })).toMatchObject({
    message: "WorkflowRun ci was restarted: 1 job will run again (z); no longer in the matrix: m.1",
  });
  expect(await phases()).toEqual(["first Succeeded", "m Succeeded", "z Running", "m.0 Succeeded", "m.1 Succeeded"]);
  await fixture.finish("ci", "z", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded" });
});

test("a Retry is rejected if its inputs give a matrix no values or too many", async () => {
  await fanned();
  const none = await retry({ list: "[]" });
  expect(none).toMatchObject({ phase: "Failed", reason: "InvalidInputs" });
  expect(none.message).toContain('strategy.matrix.n of job "m": "n" has no values; To accept an empty matrix');
  const many = JSON.stringify(Array.from({ length: 257 }, (_, n) => n));
  expect((await retry({ list: many })).message).toContain("there are 257 combinations, but the limit is 256");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", attempt: 1 });
});

test("a matrix whose job also uses the value elsewhere reruns fully, and keeps instance history", async () => {
  const spec: WorkflowSpec = {
    inputs: { list: {}, flag: {} },
    jobs: {
      m: echoJob("echo ${{ matrix.n }} ${{ inputs.flag }}", {
        strategy: { matrix: { n: "${{ fromJSON(inputs.list) }}" } },
      }),
    },
  };
  await run(spec, { list: "[1,2]", flag: "x" });
  await fixture.finish("ci", "m.0", "one");
  await fixture.finish("ci", "m.1", "one", "Failed");
  await retry({ flag: "y" });
  expect(await matrix()).toEqual(["m.0 1 Running 2", "m.1 2 Running 2"]);
  expect((await jobs())["m.0"]?.attempts).toMatchObject([{ number: 1, phase: "Succeeded" }]);
  expect((await jobs())["m.1"]?.attempts).toMatchObject([{ number: 1, phase: "Failed" }]);
  expect((await jobs()).m).not.toHaveProperty("former");
});
