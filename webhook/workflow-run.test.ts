import { expect, test } from "vitest";
import { parse } from "yaml";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { review } from "#test/support/admission.ts";
import { finish, type Work } from "#util/work.ts";
import { usageWarnings } from "./live-templates.ts";
import { controller, lookups as noLookups } from "./testing/objects.ts";
import { compileWorkflowRun } from "./workflow-run.ts";

const release: Workflow["spec"] = parse(`
inputs: {version: {required: true}, count: {type: number, default: 1}, dry: {type: boolean}, level: {type: choice, options: [low, high]}}
jobs: {a: {runs-on: b, steps: [{name: s, run: x}]}}`);
const workflows: Readonly<Record<string, Workflow["spec"]>> = {
  release,
  imported: parse("{github: {}, jobs: {a: {github: {runs-on: b}, steps: [{id: s, github: {step: {run: x}}}]}}}"),
  outer: parse("{jobs: {a: {uses: inner}}}"),
  inner: parse("{jobs: {a: {uses: imported}}}"),
  broken: parse("{jobs: {a: {runs-on: b, needs: [b], steps: [{name: s, run: x}]}}}"),
  unready: parse("{jobs: {a: {runs-on: b, steps: [{name: s, uses: later}]}}}"),
  circle: parse("{jobs: {a: {uses: circle}}}"),
};
const lint: Action["spec"] = parse("{inputs: {level: {required: true}}, steps: [{name: s, run: x}]}");

const requested: string[] = [];
const lookups = {
  async workflow(namespace: string, name: string): Promise<Workflow | undefined> {
    requested.push(`${namespace}/${name}`);
    const spec = workflows[name];
    return spec && { metadata: { uid: "uid", name }, spec };
  },
  async action(_: string, name: string): Promise<Action | undefined> {
    return name === "lint" ? { metadata: { uid: "uid", name }, spec: lint } : undefined;
  },
  runtime: async () => undefined,
  inSlices: async <T>(work: Work<T>): Promise<T> => finish(work),
};

const run = (spec: string, metadata: object = {}): WorkflowRun => ({
  metadata: { uid: "uid", name: "r", ...metadata },
  spec: parse(spec),
});

async function errorsOf(object: WorkflowRun): Promise<string[]> {
  const compiled = await compileWorkflowRun(object, "n", lookups);
  return compiled?.ok === false ? compiled.errors.map(({ path, message }) => `${path}: ${message}`) : [];
}

test.each([
  [controller, "admitted"],
  ["ann", "forbidden"],
])("a restored run of a deleted Workflow from %s is %s", async (username, kind) => {
  const object = run("{workflowRef: {name: deleted}}", { annotations: { "kruntimes.io/restored-from": "old" } });
  const request = {
    operation: "CREATE",
    kind: "WorkflowRun",
    namespace: "n",
    object,
    requester: { username },
  } as const;
  expect(await review(request, { controller, lookups: noLookups({}) })).toMatchObject({ kind });
});

test.each([
  ["imported", { sha: "c0ffee" }, /"admitted"/],
  ["imported", { Token: "made-up" }, /must not contain a token.*workflow-secrets/],
  ["imported", { event: "x".repeat(140_000) }, /the limit is 131072/],
  ["outer", { sha: "c0ffee" }, /"admitted"/],
  ["release", {}, /only a run of a GitHub workflow/],
])("the GitHub context of a run of %s is checked (%#)", async (name, context, expected) => {
  const inputs = name === "release" ? { version: "1" } : {};
  const object = run(JSON.stringify({ workflowRef: { name }, inputs, github: { context } }));
  const request = { operation: "CREATE", kind: "WorkflowRun", namespace: "n", object } as const;
  const verdict = JSON.stringify(await review(request, { controller, lookups: { ...noLookups({}), ...lookups } }));
  expect([verdict, verdict.includes("made-up")]).toEqual([expect.stringMatching(expected), false]);
});

const cases: Record<string, { spec: string; want: RegExp[] }> = {
  "inputs of every type": {
    spec: "{workflowRef: {name: release}, inputs: {version: v1, count: 3, dry: true, level: high}}",
    want: [],
  },
  "inputs as strings, as on a command line": {
    spec: "{workflowRef: {name: release}, inputs: {version: 1, count: '3', dry: 'true'}}",
    want: [],
  },
  "an input that is missing": {
    spec: "{workflowRef: {name: release}}",
    want: [/^spec\.inputs\.version: Workflow "release" requires input "version"$/],
  },
  "inputs that are wrong": {
    spec: "{workflowRef: {name: release}, inputs: {version: [1], count: many, dry: 2, level: middle, more: x}}",
    want: [
      /^spec\.inputs\.more: Workflow "release" has no input "more"$/,
      /^spec\.inputs\.version: \[1\] is not a scalar value$/,
      /^spec\.inputs\.count: "many" is not a number$/,
      /^spec\.inputs\.dry: 2 is neither true nor false$/,
      /^spec\.inputs\.level: "middle" is not one of the options$/,
    ],
  },
  "a missing Workflow": {
    spec: "{workflowRef: {name: later}, inputs: {any: thing}}",
    want: [/^spec\.workflowRef\.name: there is no Workflow later in namespace n$/],
  },
  "a Workflow that does not compile": {
    spec: "{workflowRef: {name: broken}}",
    want: [
      /^spec\.workflowRef\.name: Workflow broken does not compile: spec\.jobs\.a\.needs\[0\]: there is no job "b"/,
    ],
  },
  "a Workflow that uses a missing Action": {
    spec: "{workflowRef: {name: unready}}",
    want: [
      /^spec\.workflowRef\.name: Workflow unready does not compile: spec\.jobs\.a\.steps\[0\]\.uses: there is no Action "later"/,
    ],
  },
  "an artifact of a job that is not in needs": {
    spec: "{jobs: {a: {runs-on: b, steps: [{name: s, run: x}]}, b: {runs-on: b, steps: [{name: s, run: x, artifacts: [{from: jobs.a.artifacts.x, path: x}]}]}}}",
    want: [/^spec\.jobs\.b\.steps\[0\]\.artifacts\[0\]\.from: job "b" does not list job "a" in needs$/],
  },
  "inline jobs with an Action that requires an input": {
    spec: "{jobs: {a: {runs-on: b, steps: [{name: s, uses: lint}]}}}",
    want: [/^spec\.jobs\.a\.steps\[0\]\.with\.level: Action "lint" requires input "level"$/],
  },
  "inline jobs with a missing Action and a missing Workflow": {
    spec: "{jobs: {a: {runs-on: b, steps: [{name: s, uses: later, with: {any: thing}}]}, b: {uses: gone}}}",
    want: [
      /^spec\.jobs\.a\.steps\[0\]\.uses: there is no Action "later"$/,
      /^spec\.jobs\.b\.uses: there is no Workflow "gone"$/,
    ],
  },
  "a Workflow that uses itself": {
    spec: "{jobs: {a: {uses: circle}}}",
    want: [/^spec\.jobs\.a\.uses: .*circle -> circle/],
  },
  "inline jobs that do not compile": {
    spec: "{jobs: {a: {runs-on: b, needs: [x], steps: [{name: s, run: x}]}}}",
    want: [/^spec\.jobs\.a\.needs\[0\]: there is no job "x"$/],
  },
};

test.each(Object.entries(cases))("%s", async (_, { spec, want }) => {
  expect(await errorsOf(run(spec))).toEqual(want.map((message) => expect.stringMatching(message)));
});

test("a child run is not validated against the live Workflow", async () => {
  requested.length = 0;
  const ownerReferences = [
    { apiVersion: "kruntimes.io/v1alpha1", kind: "WorkflowRun", name: "p", uid: "u", controller: true },
  ];
  expect(await errorsOf(run("{workflowRef: {name: release}, inputs: {old: x}}", { ownerReferences }))).toEqual([]);
  expect(requested).toEqual([]);
});

test("a Workflow may be created before what it uses, so a missing template is a warning", async () => {
  const spec = parse(
    "{jobs: {a: {runs-on: b, steps: [{name: s, uses: later}]}, b: {uses: gone}, c: {uses: release, with: {version: v1}}}}",
  );
  expect(await usageWarnings(spec, "n", lookups)).toMatchObject([
    { path: "spec.jobs.a.steps[0].uses", message: 'there is no Action "later"' },
    { path: "spec.jobs.b.uses", message: 'there is no Workflow "gone"' },
  ]);
  expect(await usageWarnings(release, "n", lookups)).toEqual([]);
});
