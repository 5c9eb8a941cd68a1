/** Checks where a run gets its definition from, while its Workflows and its snapshot change. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { snapshotName } from "#api/names.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { createInformers } from "#controllers/informers.ts";
import { controllerReference, controllerRevisions } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import type { ControlPlane } from "#test/integration/support/control-plane.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { apiErrors, failing, forAllWithFixture } from "#test/support/fixture-property.ts";
import { oneOf, rarely } from "#test/support/for-all.ts";
import { runtime } from "#test/support/large-workflows.ts";
import { type Graph, planIn } from "./context.ts";
import { createGraphs } from "./graphs.ts";

const named = (name: string) => ({ name, namespace });
const snapshotOf = ({ metadata }: WorkflowRun) => named(snapshotName(metadata.name, metadata.uid));
const describe = (graph: Graph) => (graph.kind === "plan" ? (planIn(graph)?.order.join() ?? "invalid") : graph.kind);

/** The caches are empty, as if every watch were late. */
function graphsOf({ clock, client: live }: ControlPlane, client: Client = live) {
  const deps = { client, clock, random: seededRandom(1), logger: silentLogger };
  const informers = createInformers(deps);
  return { ...createGraphs(deps, informers), informers };
}

interface Definition {
  readonly isInline: boolean;
  readonly calls: string | undefined;
  readonly isInvalid?: boolean;
  readonly lacksWorkflow?: boolean;
}

/** Creates a run, and a run that it has called. */
async function createRuns(plane: ControlPlane, { isInline, calls, isInvalid, lacksWorkflow }: Definition) {
  const a: JobSpec = { ...(calls ? { uses: calls } : job(["one"])), ...(isInvalid && { needs: ["a"] }) };
  for (const name of ["other", "called"])
    await plane.create(workflows, { metadata: named(name), spec: { jobs: { [name]: job(["one"]) } } });
  if (!lacksWorkflow) await plane.create(workflows, { metadata: named("ci"), spec: { jobs: { a } } });

  const spec = isInline ? { jobs: { a } } : { workflowRef: { name: "ci" } };
  const run = await plane.create(workflowRuns, { metadata: named("run"), spec });
  const metadata = { ...named("child"), ownerReferences: [controllerReference(workflowRuns, run)] };
  return { run, child: await plane.create(workflowRuns, { metadata, spec: { workflowRef: { name: "called" } } }) };
}

const definitions = fc.record({
  isInline: fc.boolean(),
  calls: oneOf(undefined, undefined, "called", "missing"),
  isInvalid: rarely,
  lacksWorkflow: rarely,
});

test("only a valid run that uses a Workflow needs a snapshot, and a called run never reads a live Workflow", () =>
  forAllWithFixture(definitions, 25, async (definition, { plane }) => {
    const { isInline, calls, isInvalid, lacksWorkflow } = definition;
    const { run, child } = await createRuns(plane, definition);
    const graphs = graphsOf(plane);

    const valid = isInline && calls === undefined ? "a" : "unfrozen";
    const expected = !isInline && lacksWorkflow ? "missing" : isInvalid || calls === "missing" ? "invalid" : valid;
    expect(describe(await graphs.load(run))).toBe(expected);
    expect(await graphs.load(child)).toEqual({ kind: "missing", workflow: "called" });
    expect((await graphs.archivedPlan(run, undefined))?.order.join()).toBe(expected === "a" ? "a" : undefined);

    if (expected !== "missing") return;

    await graphs.freeze(run, snapshotOf(run).name);
    expect(await plane.find(controllerRevisions, snapshotOf(run).name)).toBeUndefined();
  }));

const snapshots = fc.record({
  definition: oneOf(
    { isInline: true, calls: "called" },
    { isInline: false, calls: "called" },
    { isInline: false, calls: undefined },
  ),
  change: oneOf("edit", "edit", "foreign snapshot", "deleted caller", "replaced caller"),
});

test("a run and its calls use the snapshot that belongs to the top-level run, whatever happens to the Workflows", () =>
  forAllWithFixture(snapshots, 20, async ({ definition, change }, { plane }) => {
    const { run, child } = await createRuns(plane, definition);
    const graphs = graphsOf(plane);
    const snapshot = snapshotOf(run);
    const isForeign = change === "foreign snapshot";
    if (isForeign) await plane.create(controllerRevisions, { metadata: snapshot, revision: 1, data: {} });

    await graphs.load(run);
    for (let n = 0; n < 2; n++) await graphs.freeze(run, snapshot.name);
    for (const name of ["ci", "called"])
      await plane.client.of(workflows).patch(named(name), { spec: { jobs: { added: job(["one"]) } } });

    const revision = await plane.find(controllerRevisions, snapshot.name);
    expect(describe(await graphs.load(run))).toBe(isForeign ? "collision" : "a");
    expect((await graphs.archivedPlan(run, revision))?.order.join()).toBe(isForeign ? undefined : "a");

    const losesCaller = change.endsWith("caller");
    if (losesCaller) await plane.client.of(workflowRuns).delete(run.metadata, { propagationPolicy: "Orphan" });

    await plane.settle();
    if (change === "replaced caller") await plane.create(workflowRuns, { metadata: named("run"), spec: run.spec });

    const found = definition.calls && !losesCaller ? "called" : "missing";
    expect(describe(await graphs.load(child))).toBe(isForeign ? "collision" : found);
  }));

test("an API error postpones the snapshot and the plan, and a known plan needs no request until it is forgotten", () =>
  forAllWithFixture(
    apiErrors.filter(({ code }) => code !== 404),
    4,
    async (error, { plane }) => {
      await plane.create(workflows, { metadata: named("ci"), spec: { jobs: { a: job(["one"]) } } });
      const run = await plane.create(workflowRuns, { metadata: named("run"), spec: { workflowRef: { name: "ci" } } });
      let failingMethod = "POST";
      const graphs = graphsOf(
        plane,
        createClient(failing(plane.client.transport, ({ method }) => method === failingMethod && error)),
      );
      await expect(graphs.freeze(run, snapshotOf(run).name)).rejects.toBe(error);
      failingMethod = "";
      await expect(graphs.freeze(run, "another name")).rejects.toThrow("another name");
      await graphs.freeze(run, snapshotOf(run).name);
      await graphs.load(run);

      failingMethod = "GET";
      expect(describe(await graphs.load(run))).toBe("a");
      expect(
        describe(await graphs.load({ ...run, status: { phase: "Running", jobDetails: { pages: [], recent: "" } } })),
      ).toBe("unavailable");
      graphs.forget(run.metadata.uid);
      expect(await graphs.load(run)).toEqual({ kind: "unavailable", error });
    },
  ));

const github = importGithub(
  JSON.stringify({ on: "push", jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }] } } }),
).specs.ci;

test("only a run of a GitHub workflow takes a number, and a trial takes none", () =>
  forAllWithFixture(fc.tuple(fc.boolean(), rarely), 8, async ([isGithub, isTrial], { plane }) => {
    const spec = isGithub && github ? github : { jobs: { a: job(["one"]) } };
    await plane.create(workflows, { metadata: named("ci"), spec });
    const run = {
      metadata: { ...named("run"), uid: "uid" },
      spec: { workflowRef: { name: "ci" }, ...(isTrial && { trial: {} }) },
    };
    await graphsOf(plane).freeze(run, snapshotOf(run).name);

    const numbered = (await plane.find(workflows, "ci"))?.status?.numberedRuns;
    expect(numbered).toEqual(isGithub && !isTrial ? [{ uid: "uid", number: 1 }] : undefined);
  }));

const checks = fc.record({ problem: oneOf("script", "selection", "none"), hasStarted: fc.boolean() });

test("a script that its Runtime cannot run, or a selection of unknown jobs, fails only a run that has not started", () =>
  forAllWithFixture(checks, 14, async ({ problem, hasStarted }, { plane }) => {
    const graphs = graphsOf(plane);
    graphs.informers.runtimes.noteWrite(await plane.create(runtimes, { metadata: named("bash"), spec: runtime.spec }));
    const steps = [{ run: problem === "script" ? "cat <<'END'\n${{ run.name }}\nEND" : "true" }];
    const spec = { jobs: { a: { "runs-on": "bash", steps } }, ...(problem === "selection" && { onlyJobs: ["b"] }) };
    const status = hasStarted
      ? ({ phase: "Running", startTime: "2026-01-01T00:00:00Z" } as const)
      : ({ phase: "Pending" } as const);

    const graph = await graphs.load({ metadata: { ...named("run"), uid: "uid" }, spec, status });
    expect(describe(graph)).toBe(problem === "none" || hasStarted ? "a" : "invalid");
  }));
