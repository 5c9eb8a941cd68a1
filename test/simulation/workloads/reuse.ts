import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { type ArtifactStore, StoreUnavailableError } from "#stores/port.ts";
import { editProgram } from "#test/workflows/generator/edit.ts";
import { declaredInputs } from "#test/workflows/generator/inputs.ts";
import { type Program, workflowOf } from "#test/workflows/generator/program.ts";
import { sourcePath } from "#test/workflows/generator/source.ts";
import { sourceUploader } from "#test/workflows/sources.ts";
import type { SimulatedCluster } from "../cluster.ts";
import { onRunUpdate } from "../guarantees/views.ts";
import { SimulatedUser } from "./user.ts";

const meanPauseMs = 4000;

/** A short pipeline that fails in its last job. Generated workflows rarely finish several times in one simulation. */
function pipelineOn(runtime: string): WorkflowSpec {
  const job = (label: string, lines: readonly string[], step: object = {}) => ({
    "runs-on": runtime,
    outputs: { value: "${{ steps.script1.outputs.saw }}" },
    steps: [{ id: "script1", run: [`sim output saw ${label}`, ...lines].join("\n"), ...step }],
  });
  const readsData = { artifacts: [{ from: "jobs.load.artifacts.data", path: "data" }] };
  return {
    inputs: declaredInputs,
    source: { path: sourcePath("first-version") },
    jobs: {
      load: job("load.py,${{ inputs.text }}", ["sim artifact data", "sim reads rates.csv"]),
      approve: { "runs-on": runtime, steps: [{ id: "gate1plain", suspend: { duration: "1s" } }] },
      // The gate is skipped until a user edits the job that decides it.
      inspect: job("inspect.py", ["sim reads report.sql"]),
      review: {
        "runs-on": runtime,
        needs: ["inspect"],
        if: "needs.inspect.outputs.value != 'inspect.py'",
        steps: [{ id: "gate1plain", suspend: { duration: "1s" } }],
      },
      train: {
        needs: ["load"],
        strategy: { matrix: { size: [1, 2] }, "fail-fast": false },
        ...job(
          "train.py,${{ inputs.count }}",
          ["sim artifact model-${{ matrix.size }}", "sim reads money.py"],
          readsData,
        ),
      },
      report: { needs: ["approve", "load", "train"], ...job("report.py", ["sim exits 3"], readsData) },
    },
  };
}

/** The user gives up if the store fails while a source is uploaded. */
function ignoreFailedUpload(error: unknown): void {
  if (!(error instanceof StoreUnavailableError)) throw error;
}

/**
 * Edits Workflows and starts runs that reuse earlier runs, until the faults end. An earlier run can be in the cluster,
 * archived or deleted, and is sometimes deleted just as the new run starts.
 */
export async function useReuse(cluster: SimulatedCluster, runtime: string, store: ArtifactStore): Promise<void> {
  const user = new SimulatedUser(cluster, "reuse");
  const { random } = user;
  const upload = sourceUploader(store);
  const pipeline = { name: "pipeline", spec: pipelineOn(runtime) };
  /** The runs of the pipeline and of generated Workflows, in the order in which they ended. */
  const finished: WorkflowRun[] = [];

  async function deploy(name: string, program: Program): Promise<void> {
    if (name === pipeline.name) pipeline.spec = workflowOf(program);

    const spec = workflowOf(await upload(program));

    if (cluster.object(workflows, name) === undefined) await user.create(workflows, { metadata: { name }, spec });
    else await user.replaceSpec(workflows, name, spec);
  }

  async function startPipeline(): Promise<void> {
    const { name, spec } = pipeline;
    const run = { workflowRef: { name }, inputs: { text: "red" } };
    await deploy(name, { actions: {}, workflows: { [name]: spec }, run });
    await user.create(workflowRuns, { metadata: { name: user.name(name) }, spec: run });
  }

  /** The Actions and the called Workflows stay as they are, because other runs may be reading them. */
  async function edit({ spec, status }: WorkflowRun): Promise<Program> {
    const { name = "" } = spec.workflowRef ?? {};
    const workflow = name === pipeline.name ? pipeline.spec : cluster.lastVersion(workflows, name)?.spec;
    const run: WorkflowRunSpec = {
      workflowRef: { name },
      inputs: { ...spec.inputs, ...status?.inputs },
      ...(spec.scheduledTime && { scheduledTime: spec.scheduledTime }),
    };
    const failed = Object.entries(status?.jobs ?? {}).flatMap(([id, { phase }]) => (phase === "Failed" ? id : []));

    const original = { actions: {}, workflows: { [name]: workflow ?? { jobs: {} } }, run };
    const program = editProgram(random, original, { failed, runtime, version: user.name("v") });
    await deploy(name, program);
    return program;
  }

  async function reuse(earlier: WorkflowRun): Promise<void> {
    const program = await edit(earlier);
    const { name, uid } = earlier.metadata;
    const anyJob = () => [random.pick(Object.keys(workflowOf(program).jobs))];
    const hasFailed = earlier.status?.phase === "Failed";
    const choice = random.weighted({ none: hasFailed ? 6 : 2, rerun: 3, keep: 1, only: 1 });
    const isTrial = choice === "only" || random.chance(earlier.spec.trial ? 0.8 : 0.1);

    const spec: WorkflowRunSpec = {
      ...program.run,
      reuse: {
        name,
        ...(random.chance(0.5) && { uid }),
        ...((choice === "rerun" || choice === "keep") && { [choice]: anyJob() }),
      },
      ...(choice === "only" && { onlyJobs: anyJob() }),
      ...(isTrial && { trial: {} }),
    };
    await user.create(workflowRuns, { metadata: { name: user.name("continued") }, spec });
    if (random.chance(0.2)) cluster.clock.after(random.withMean(1500), () => void user.delete(workflowRuns, name));
  }

  function act(): Promise<void> {
    const exists = ({ metadata: { name, uid } }: WorkflowRun) =>
      cluster.object(workflowRuns, name) !== undefined || cluster.archive?.records.has(uid);
    const candidates = random.chance(0.9) ? finished.filter(exists) : finished;
    if (candidates.length > 0 && random.chance(0.85)) return reuse(random.pick(candidates.slice(-4)));

    const isBusy = cluster
      .objects(workflowRuns)
      .some(({ spec, status }) => spec.workflowRef?.name === pipeline.name && !hasEnded(status?.phase));
    return isBusy ? Promise.resolve() : startPipeline();
  }

  function next(): void {
    cluster.clock.after(random.withMean(meanPauseMs), () => {
      if (cluster.faults.active) void act().catch(ignoreFailedUpload).then(next);
    });
  }

  cluster.addRules({
    change: onRunUpdate((workflowRun, old) => {
      const { metadata, spec, status } = workflowRun;
      const isEditable = "text" in (spec.inputs ?? {}) && metadata.ownerReferences === undefined;
      const hasResults = Object.values(status?.jobs ?? {}).some(({ phase }) => phase === "Succeeded");
      if (isEditable && hasResults && hasEnded(status?.phase) && !hasEnded(old.status?.phase))
        if (status?.reason !== "CannotReuse") finished.push(workflowRun);
    }),
  });
  await startPipeline().catch(ignoreFailedUpload);
  next();
}
