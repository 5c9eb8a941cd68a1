import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { review } from "#test/support/admission.ts";
import type { Review } from "./check.ts";
import { controller, lookups } from "./testing/objects.ts";
import { warningText } from "./verdict.ts";

const deps = { lookups: lookups({}), controller };

const steps = [{ name: "s", run: "true" }];
type Jobs = Workflow["spec"]["jobs"];

const job = (needs: string[] = []): Jobs[string] => ({ "runs-on": "bash", needs, steps });

const workflow = (jobs: Jobs, more: object = {}): Workflow => ({
  metadata: { uid: "uid", name: "w", namespace: "n", ...more },
  spec: { jobs },
});

async function paths(change: Omit<Review, "namespace">): Promise<readonly string[]> {
  const verdict = await review({ namespace: "n", ...change }, deps);
  return verdict.kind === "invalid" ? verdict.errors.map(({ path }) => path) : [];
}

const update = (kind: "Workflow" | "Action", oldObject: KubeObject, object: KubeObject) =>
  paths({ operation: "UPDATE", kind, oldObject, object });

const valid = workflow({ a: job() });
const invalid = workflow({ a: job(["missing"]) });

test("a Workflow that does not compile cannot be created", async () => {
  expect(await paths({ operation: "CREATE", kind: "Workflow", object: invalid })).toEqual(["spec.jobs.a.needs[0]"]);
  expect(await paths({ operation: "CREATE", kind: "Workflow", object: valid })).toEqual([]);
});

test("a Workflow cannot be changed into one that does not compile", async () => {
  expect(await update("Workflow", valid, invalid)).toEqual(["spec.jobs.a.needs[0]"]);
  expect(await update("Workflow", valid, workflow({ a: job(), b: job(["a"]) }))).toEqual([]);
});

test("a Workflow that predates a rule can lose a label and be fixed gradually, but cannot gain new errors", async () => {
  expect(await update("Workflow", invalid, workflow({ a: job(["missing"]) }, { labels: { seen: "yes" } }))).toEqual([]);
  expect(await update("Workflow", invalid, workflow({ a: job(["missing"]), b: job() }))).toEqual([]);
  expect(await update("Workflow", invalid, workflow({ a: job(["missing"]), b: job(["none"]) }))).toEqual([
    "spec.jobs.b.needs[0]",
  ]);
});

test("the same holds for an Action", async () => {
  const action = (run: string): Action => ({
    metadata: { uid: "uid", name: "a" },
    spec: { steps: [{ name: "s", run }] },
  });
  expect(await update("Action", action("true"), action("echo ${{ nonsense( }}"))).toHaveLength(1);
  expect(await update("Action", action("true"), action("echo"))).toEqual([]);
});

test("a WorkflowRun's references are looked up only if its own spec is valid", async () => {
  const run = (spec: WorkflowRun["spec"]): WorkflowRun => ({
    metadata: { uid: "uid", name: "r", namespace: "n" },
    spec,
  });
  const missing = { ...deps, lookups: lookups({ workflow: async () => undefined }) };
  const create = (spec: WorkflowRun["spec"]) =>
    review({ operation: "CREATE", kind: "WorkflowRun", namespace: "n", object: run(spec) }, missing);
  expect(await create({ workflowRef: { name: "ci" } })).toMatchObject({
    kind: "invalid",
    errors: [{ path: "spec.workflowRef.name" }],
  });
  expect(await create({ jobs: { a: job(["missing"]) } })).toMatchObject({
    kind: "invalid",
    errors: [{ path: "spec.jobs.a.needs[0]" }],
  });
  expect(await create({ jobs: { a: job() } })).toEqual({ kind: "admitted", warnings: [] });
});

test("updating a WorkflowRun looks nothing up, because its references are frozen", async () => {
  const run = (spec: object): WorkflowRun => ({
    metadata: { uid: "uid", name: "r", namespace: "n" },
    spec: { workflowRef: { name: "gone" }, ...spec },
  });
  expect(
    await paths({
      operation: "UPDATE",
      kind: "WorkflowRun",
      oldObject: run({}),
      object: run({ ttlSecondsAfterFinished: 5 }),
    }),
  ).toEqual([]);
});

test("only creating a Run in a workspace needs a permission check", async () => {
  const run = (change: Partial<Run> = {}): Run => ({
    metadata: { uid: "uid", name: "r", namespace: "n" },
    spec: { runtime: "bash", source: { inline: "true" } },
    ...change,
  });
  const inWorkspace = run({ spec: { ...run().spec, workspace: { name: "w" } } });
  // These calls would throw if anything were looked up.
  const reviewRun = (change: Omit<Review, "namespace" | "kind">) =>
    review({ namespace: "n", kind: "Run", ...change }, deps);
  expect(await reviewRun({ operation: "CREATE", object: run() })).toMatchObject({ kind: "admitted" });
  const touched = { ...inWorkspace, metadata: { ...inWorkspace.metadata, labels: { a: "b" }, ownerReferences: [] } };
  expect(await reviewRun({ operation: "UPDATE", oldObject: inWorkspace, object: touched })).toMatchObject({
    kind: "admitted",
  });
  expect(await reviewRun({ operation: "CREATE", object: inWorkspace })).toMatchObject({ kind: "undecided" });
  // Without the old object, immutability cannot be checked.
  expect(await reviewRun({ operation: "UPDATE", object: run() })).toMatchObject({ kind: "undecided" });
});

test("values that kubectl may have changed in a workflow get a warning with their path", async () => {
  const env = { VERSION: 1.1, COUNT: 5, CI: true, QUOTED: "1.10" };
  const steps = [{ name: "s", run: "true", env: { A: 0.5 } }];
  const object = workflow({ true: { ...job(), env, steps } });
  const verdict = await review({ operation: "CREATE", kind: "Workflow", namespace: "n", object }, deps);
  expect(verdict.kind === "admitted" && verdict.warnings.map((warning) => warningText(warning).split(":")[0])).toEqual([
    "spec.jobs.true",
    "spec.jobs.true.env.VERSION",
    "spec.jobs.true.steps[0].env.A",
  ]);
});
