import { withRootContext } from "#api/github/root-context.ts";
import { hasRunNumbers, withRunNumbers } from "#api/github/run-numbers.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Workflow, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, objectKey } from "#api/meta.ts";
import { snapshotName } from "#api/names.ts";
import { actions, workflowRuns, workflows } from "#api/resources.ts";
import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import { isTrial } from "#api/workflows/trials.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { type ControllerRevision, controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Informer } from "#kube/informer.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { inSlices } from "#system/in-slices.ts";
import { compilingWorkflow } from "#workflows/compile/workflow.ts";
import { inputsOfRun } from "#workflows/inputs/run-inputs.ts";
import type { Templates, WorkflowPlan } from "#workflows/plan.ts";
import { withCompareJob } from "#workflows/reuse/compare-job.ts";
import { selectionErrors } from "#workflows/reuse/selection.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { withSizeLimits } from "#workflows/runs/run-size.ts";
import { runtimeLanguage } from "#workflows/script/language.ts";
import {
  type CollectedTemplates,
  type CollectResult,
  collectTemplates,
  templatesIn,
  templatesOf,
  usedBy,
} from "#workflows/templates/collect-templates.ts";
import { buildTemplateSnapshot, readTemplateSnapshot, type TemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { submittedFinder } from "#workflows/templates/submitted.ts";
import { maxLevels } from "#workflows/templates/uses.ts";
import { runValues } from "#workflows/values/values.ts";
import { type Graph, planIn } from "./context.ts";
import { assignRunNumber } from "./run-number.ts";

/** Finds and caches the graphs of WorkflowRuns. */
export interface Graphs {
  load(run: WorkflowRun): Promise<Graph>;
  /**
   * Snapshots the templates that the run refers to. If another owner's object has that name, the next reconcile finds
   * it.
   */
  freeze(run: WorkflowRun, name: string): Promise<void>;
  /**
   * Compiles a top-level run that has left the cluster. Returns undefined if its definition is missing or no longer
   * valid.
   */
  archivedPlan(run: WorkflowRun, snapshot: ControllerRevision | undefined): Promise<WorkflowPlan | undefined>;
  forget(uid: string): void;
}

/** Caches a compiled graph for as long as its run is known, because the spec and its snapshot never change. */
export function createGraphs(deps: ControllerDeps, informers: Informers): Graphs {
  const { client } = deps;
  const revisions = client.of(controllerRevisions);
  const compiled = new Map<string, CompiledGraph>();

  async function find(run: WorkflowRun): Promise<Graph> {
    const { jobs, workflowRef } = run.spec;
    if (jobs !== undefined && usesNoTemplates(jobs)) return compile(run, { jobs }, templatesIn(noTemplates));

    const wanted = workflowRef?.name ?? "";
    const root = await readRoot(run);
    if (root === undefined) return { kind: "missing", workflow: wanted };

    const name = snapshotName(root.metadata.name, root.metadata.uid);
    const revision = await ignoreNotFound(revisions.get({ name, namespace: root.metadata.namespace }));
    if (revision !== undefined) return frozen(run, root, revision);
    // A child run never uses a live Workflow.
    if (root !== run) return { kind: "missing", workflow: wanted };

    const { spec, used } = await readTemplates(run);
    if (spec === undefined) return { kind: "missing", workflow: wanted };
    if (!used.ok) return { kind: "plan", compiled: used, inputs: {} };

    const plan = await compile(run, spec, templatesOf(used));
    // A Workflow that does not compile needs no snapshot, because its errors are the result.
    return plan.compiled.ok ? { kind: "unfrozen", name } : plan;
  }

  async function frozen(run: WorkflowRun, root: WorkflowRun, revision: ControllerRevision): Promise<Graph> {
    const { name } = revision.metadata;
    const read = readTemplateSnapshot(revision, root);
    if (!read.ok) return { kind: "collision", name };

    const spec = specOf(run, root, read.snapshot);
    if (spec === undefined) return { kind: "missing", workflow: run.spec.workflowRef?.name ?? "" };
    return { ...(await compile(run, spec, templatesIn(read.snapshot), root)), snapshotRef: name };
  }

  async function compile(run: WorkflowRun, spec: Spec, templates: Templates, root = run): Promise<CompiledGraph> {
    const work = compilingWorkflow(spec, {
      path: "spec",
      templates,
      rulesVersion: rulesVersionOf(root),
      languageOf: (name) => {
        // A later change to a Runtime fails only the affected steps, when their Runs are built.
        if (run.status?.startTime !== undefined) return undefined;

        const runtime = informers.runtimes.get(objectKey(run.metadata.namespace, name));
        return runtime && runtimeLanguage(runtime.spec);
      },
    });
    const result = await inSlices(work, deps.clock);
    if (!result.ok) return { kind: "plan", compiled: result, inputs: {} };

    const graph = withInputs({ kind: "plan", compiled: result, inputs: {}, definition: { spec, templates } }, run);
    if ((run.status?.phase ?? "Pending") !== "Pending") return graph;

    const errors = selectionErrors(result.plan, run.spec);
    if (errors.length > 0) return { ...graph, compiled: { ok: false, errors } };

    const values = { ...runValues(run, graph.inputs) };
    return { ...graph, compiled: withSizeLimits(graph.compiled, "spec.inputs", values) };
  }

  /** Collects the current version of the Workflow that a root run executes, and of everything that it uses. */
  async function readTemplates(run: WorkflowRun): Promise<{ workflow?: Workflow; spec?: Spec; used: CollectResult }> {
    const { namespace } = run.metadata;
    // A cache can still have the previous version of a template that was applied just before the run was created.
    const finder = submittedFinder(run, {
      workflow: (name) => ignoreNotFound(client.of(workflows).get({ name, namespace })),
      action: (name) => ignoreNotFound(client.of(actions).get({ name, namespace })),
    });
    const { jobs, workflowRef } = run.spec;
    const workflow = workflowRef && (await finder.workflow(workflowRef.name));
    const spec = jobs === undefined ? workflow?.spec : { jobs };
    if (spec === undefined) return { used: { ok: true, ...noTemplates } };

    const used = await collectTemplates(spec.jobs, finder, "spec.jobs");
    return { ...(workflow === undefined ? {} : { workflow }), spec, used };
  }

  /** Returns the root run that this run descends from, or undefined if an ancestor was deleted. */
  async function readRoot(run: WorkflowRun): Promise<WorkflowRun | undefined> {
    let root = run;
    for (let level = 0; level < maxLevels; level++) {
      const owner = ownerOf(root);
      if (owner === undefined) return root;

      const parent = await lookUp(informers.workflowRuns, workflowRuns, run.metadata.namespace, owner.name);
      if (parent?.metadata.uid !== owner.uid) return undefined;

      root = parent;
    }

    return undefined;
  }

  /** Reads from the cache, and falls back to the API server. */
  async function lookUp<T extends KubeObject>(
    informer: Informer<T>,
    resource: ResourceType<T>,
    namespace: string | undefined,
    name: string,
  ): Promise<T | undefined> {
    return informer.get(objectKey(namespace, name)) ?? ignoreNotFound(client.of(resource).get({ name, namespace }));
  }

  return {
    async load(run) {
      if (run.status?.jobDetails !== undefined) {
        const message =
          "a ControllerRevision in status.jobDetails.pages was deleted or replaced, so the run cannot continue or be retried; delete it, and start a new run";
        recordEvent(deps.recorder, workflowRuns, run, { type: "Warning", reason: "JobDetailsLost", message });
        return { kind: "unavailable", error: new Error(message) };
      }

      const uid = run.metadata.uid;
      const known = compiled.get(uid);
      // A Retry may have changed its inputs since then.
      if (known !== undefined) return withComparison(withInputs(known, run), run);

      const graph = await find(run).catch((error: unknown): Graph => ({ kind: "unavailable", error }));
      // Any other result may change in the next reconcile.
      if (graph.kind === "plan" && graph.compiled.ok) compiled.set(uid, graph);
      return withComparison(graph, run);
    },
    async freeze(run, name) {
      const { workflow, spec, used } = await readTemplates(run);
      if (spec === undefined || !used.ok) return;

      const isNumbered = !isTrial(run) && [spec, ...used.workflows.map((each) => each.spec)].some(hasRunNumbers);
      const number = isNumbered && workflow !== undefined ? await assignRunNumber(client, workflow, run) : 1;
      const numbered = (workflow: Workflow): Workflow => ({
        ...workflow,
        spec: withRunNumbers(workflow.spec, run.metadata.uid, number),
      });
      const called = used.workflows.map(numbered);
      const revision = buildTemplateSnapshot(run, workflow && numbered(workflow), { ...used, workflows: called });
      if (revision.metadata.name !== name) throw new Error(`expected a snapshot named ${name}`);

      try {
        await revisions.create(revision);
      } catch (error) {
        if (!isAlreadyExists(error)) throw error;
      }
    },
    async archivedPlan(run, snapshot) {
      const { jobs } = run.spec;
      const graph = await (snapshot
        ? frozen(run, run, snapshot)
        : jobs && compile(run, { jobs }, templatesIn(noTemplates)));
      return graph && planIn(withComparison(graph, run));
    },
    forget(uid) {
      compiled.delete(uid);
    },
  };
}

type Spec = Pick<WorkflowSpec, "jobs">;
type CompiledGraph = Graph & { readonly kind: "plan" };

/** Returns the graph with the run's current `inputs` context. Invalid inputs become its errors. */
function withInputs(graph: CompiledGraph, run: WorkflowRun): CompiledGraph {
  const { compiled } = graph;
  if (!compiled.ok) return graph;

  const inputs = inputsOfRun(compiled.plan.inputs, run);
  return inputs.ok ? { ...graph, inputs: inputs.values } : { ...graph, compiled: inputs, inputs: {} };
}

/** A Retry of a run that has no plan yet must be able to reopen the job that compares the sources. */
function withComparison(graph: Graph, { status }: WorkflowRun): Graph {
  if (graph.kind !== "plan" || !graph.compiled.ok || status?.reuse === undefined) return graph;
  return { ...graph, compiled: { ok: true, plan: withCompareJob(graph.compiled.plan, status.reuse) } };
}

const noTemplates = { workflows: [], actions: [] } satisfies CollectedTemplates;

function usesNoTemplates(jobs: Readonly<Record<string, JobSpec>>): boolean {
  const { workflows: flows, actions: steps } = usedBy(jobs);
  return flows.length + steps.length === 0;
}

/** Returns the jobs that a run executes, according to the root run's snapshot. */
function specOf(run: WorkflowRun, root: WorkflowRun, snapshot: TemplateSnapshot): Spec | undefined {
  const { jobs, workflowRef } = run.spec;
  if (jobs !== undefined) return { jobs };
  if (run === root) return snapshot.workflow?.spec;

  const called = snapshot.workflows.find(({ name }) => name === workflowRef?.name)?.spec;
  return called && withRootContext(called, root);
}
