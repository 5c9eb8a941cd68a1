/** The changes that a user makes between two runs. */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { RandomStream } from "#test/simulation/random-stream.ts";
import { copyOf } from "../edits.ts";
import { sourceFile } from "../facts.ts";
import { dependenciesOf, needsOf } from "../interpreter/state.ts";
import { mayUndo, undoesOf } from "../interpreter/undone.ts";
import { declarationsOf } from "../interpreter/values.ts";
import { dataFiles, filesOf, pathOf } from "../source-files.ts";
import { clarifyWork } from "./clear-work.ts";
import { generateInputs } from "./inputs.ts";
import { type Program, workflowOf } from "./program.ts";
import { plainGateSuffix } from "./steps.ts";

/** A copy of a program that the edits change in place. */
interface Draft {
  readonly random: RandomStream;
  readonly program: Program;
  /** The top-level Workflow, or the inline jobs. */
  readonly workflow: WorkflowSpec;
  /** A word that no earlier version of the program contains. */
  readonly version: string;
  readonly runtime: string;
}

export interface EditOptions extends Pick<Draft, "version" | "runtime"> {
  /** The jobs that failed in the earlier run. */
  readonly failed: readonly string[];
}

/** Usually fixes the failed jobs, makes up to three other changes, and sometimes adds a gate. */
export function editProgram(random: RandomStream, original: Program, { failed, ...options }: EditOptions): Program {
  const program = copyOf(original);
  const draft: Draft = { random, program, workflow: workflowOf(program), ...options };

  for (const id of random.some(failed, 0.8)) fix(program, draft.workflow.jobs[id] ?? {});
  if (draft.workflow.source !== undefined && random.chance(0.6)) editSource(draft, draft.workflow);

  const count = random.pick(failed.length > 0 ? [0, 0, 1, 1, 2] : [1, 1, 2, 3]);
  for (let done = 0; done < count; done++) random.pick(edits)(draft);

  // A separate stream lets most recorded seeds keep their scenarios.
  const gateRandom = new RandomStream(JSON.stringify(program).length, "gates");
  if (draft.workflow.source !== undefined && gateRandom.chance(0.25)) addOptionalGate({ ...draft, random: gateRandom });

  clarifyWork(gateRandom, program);
  // Otherwise, most runs with a cleanup job could not be reused.
  if (gateRandom.chance(0.6))
    for (const job of Object.values(draft.workflow.jobs)) if (job.needs !== undefined && mayUndo(job)) job.undoes = [];

  return program;
}

const edits: readonly ((draft: Draft) => void)[] = [
  editJob,
  editJob,
  editCalledPart,
  editEnv,
  editInputs,
  editDefault,
  editLimits,
  editLimits,
  editMatrix,
  editMatrix,
  editInstall,
  editCalledSource,
  addJob,
  removeJob,
  renameJob,
  addNeed,
  removeNeed,
];

/** Returns a list with at most one item, because not every program has the part that an edit changes. */
const oneOf = <T>(random: RandomStream, items: readonly T[]): T[] => (items.length > 0 ? [random.pick(items)] : []);

/** Returns the scripts of a job or a step, including the scripts of everything that it uses. */
function scriptsOf(program: Program, part: JobSpec | StepSpec): StepSpec[] {
  const { uses = "" } = part;
  const steps = "steps" in part ? part.steps : program.actions[uses]?.steps;
  const inner = steps ?? Object.values(program.workflows[uses]?.jobs ?? {});
  return "run" in part ? [part] : inner.flatMap((each) => scriptsOf(program, each));
}

function fix(program: Program, job: JobSpec): void {
  for (const step of scriptsOf(program, job)) step.run &&= step.run.replaceAll(/\nsim (exits|fails-).*/g, "");
  if (job.batch?.items !== undefined) job.batch.items = "1\n2";
}

function editScript({ random, version }: Draft, scripts: readonly StepSpec[]): void {
  for (const step of oneOf(random, scripts))
    step.run &&= step.run.replace(/^sim output saw .*/, (line) => `${line},${version}`);
}

function editJob(draft: Draft): void {
  editScript(draft, scriptsOf(draft.program, draft.random.pick(Object.values(draft.workflow.jobs))));
}

/** Edits an Action or a called Workflow. */
function editCalledPart(draft: Draft): void {
  const parts = Object.values(draft.workflow.jobs).flatMap((job): (JobSpec | StepSpec)[] => job.steps ?? [job]);
  const scripts = parts.filter(({ uses }) => uses !== undefined).flatMap((part) => scriptsOf(draft.program, part));
  editScript(draft, scripts);
}

function editEnv({ random, program, workflow, version }: Draft): void {
  const jobs = Object.values(workflow.jobs).filter(({ uses }) => uses === undefined);
  const owners = [...Object.values(program.workflows), ...Object.values(program.actions), ...oneOf(random, jobs)];
  for (const owner of oneOf(random, owners)) owner.env = { ...owner.env, LEVEL: version };
}

function editInputs({ random, program: { run } }: Draft): void {
  if (run.inputs !== undefined) Object.assign(run.inputs, generateInputs(random));
}

function editDefault({ random, program, workflow }: Draft): void {
  const owner = random.chance(0.7) ? workflow : random.pick([workflow, ...Object.values(program.workflows)]);
  const { flag, list } = declarationsOf(owner).inputs ?? {};
  if (flag === undefined || list === undefined) return;

  if (random.chance(0.6)) flag.default = !flag.default;
  else list.default = "[2,3]";
}

/** Changes settings that are not part of a job's definition. */
function editLimits({ random, program, workflow }: Draft): void {
  const job = random.pick(Object.values(workflow.jobs));
  const part = random.pick([job, ...oneOf(random, scriptsOf(program, job))]);

  if (part.uses === undefined && !("batch" in part) && random.chance(0.5)) {
    delete part["timeout-minutes"];
    part.timeout = "11m";
  } else if (job.strategy !== undefined && random.chance(0.5)) {
    Object.assign(job.strategy, { "fail-fast": false, "max-parallel": 3 });
  } else {
    part.retry = { attempts: 2, backoff: "3s" };
  }
}

function editMatrix({ random, workflow }: Draft): void {
  const matrices = Object.values(workflow.jobs).flatMap(({ strategy }) => strategy?.matrix ?? []);
  // Only a computed matrix is valid with a list in `include`.
  for (const matrix of oneOf(random, matrices))
    if (!JSON.stringify(matrix).includes('{"size":[4,5]}'))
      Object.assign(matrix, { size: random.pick([[1], [2, 1], [1, 3], [1, 2, 3], [3, 1, 2]]) });
}

function editInstall({ workflow, version }: Draft): void {
  const { install } = workflow.source ?? {};
  if (install !== undefined) install.env = { VERSION: version };
}

/** Usually edits a data file, which only some jobs have opened. */
function editSource({ random, version }: Draft, { source }: WorkflowSpec): void {
  if (source?.git !== undefined) source.git.commitSHA = version;
  if (source?.path === undefined) return;

  const file = random.pick([...dataFiles, ...dataFiles, sourceFile, "notes.txt"]);
  const files = filesOf(source.path);
  if (file !== sourceFile && file in files && random.chance(0.1)) delete files[file];
  else files[file] = version;

  source.path = pathOf(files);
}

function editCalledSource(draft: Draft): void {
  const called = Object.values(draft.program.workflows).filter((each) => each !== draft.workflow && each.source);
  for (const workflow of oneOf(draft.random, called)) editSource(draft, workflow);
}

function addJob({ random, workflow: { jobs }, version, runtime }: Draft): void {
  const id = `added-${version}`;
  if (id in jobs) return;

  const needs = random.some(Object.keys(jobs), 0.5);
  const gate = { id: "gate1", suspend: { outputs: { ok: { default: "yes" } }, approvers: { users: ["alice"] } } };
  const read = needs.map((need) => `\${{ needs.${need}.result }}`);
  const script = { id: "script2", run: `sim output saw ${[`${id}/script2`, ...read].join(",")}` };
  jobs[id] = {
    "runs-on": runtime,
    ...(needs.length > 0 && { needs }),
    steps: [...random.some([gate], 0.4), script],
  };
}

/** The gate has no approvers, and an output decides whether it asks. The job that decides may have read the edited file. */
function addOptionalGate({ random, workflow: { jobs, source }, version, runtime }: Draft): void {
  // A job with dependencies usually runs again for another reason.
  const canDecide = (id: string) => jobs[id]?.outputs?.value !== undefined && jobs[id].needs === undefined;
  const [decider] = oneOf(random, Object.keys(jobs).filter(canDecide));
  if (decider === undefined) return;

  const condition = `needs.${decider}.outputs.value ${random.pick(["==", "!="])} 'risky'`;
  const job = { "runs-on": runtime, needs: [decider] };
  const gate = { id: `gate1${plainGateSuffix}`, suspend: {} };
  const [review, backup] = [`review-${version}`, `backup-${version}`];
  const shapes: WorkflowSpec["jobs"][] = [
    { [review]: { ...job, if: condition, steps: [gate] } },
    { [review]: { ...job, steps: [{ ...gate, if: condition }] } },
    {
      [backup]: { ...job, if: condition, steps: [{ id: "script1", run: `sim output saw ${backup}/script1` }] },
      [review]: { ...job, needs: [backup], steps: [gate] },
    },
  ];
  Object.assign(jobs, random.pick(shapes));

  if (source?.path !== undefined) source.path = pathOf({ ...filesOf(source.path), "report.sql": version });
}

const referencesTo = (id: string): RegExp => new RegExp(`\\b(needs|jobs)\\.${id}\\.`, "g");

function removeJob({ random, workflow }: Draft): void {
  const { jobs } = workflow;
  const isUnused = (id: string) =>
    !referencesTo(id).test(JSON.stringify(workflow)) && !Object.values(jobs).flatMap(needsOf).includes(id);
  if (Object.keys(jobs).length > 1) for (const id of oneOf(random, Object.keys(jobs).filter(isUnused))) delete jobs[id];
}

function renameJob({ random, program, workflow, version }: Draft): void {
  const old = random.pick(Object.keys(workflow.jobs));
  const rename = (id: string) => (id === old ? `${old}-${version}` : id);

  const text = JSON.stringify(workflow).replaceAll(referencesTo(old), `$1.${rename(old)}.`);
  Object.assign(workflow, JSON.parse(text));
  for (const job of Object.values(workflow.jobs)) {
    if (job.needs !== undefined) job.needs = needsOf(job).map(rename);
    if (job.undoes !== undefined) job.undoes = undoesOf(job).map(rename);
  }

  workflow.jobs = Object.fromEntries(Object.entries(workflow.jobs).map(([id, job]) => [rename(id), job]));
  if (program.run.jobs !== undefined) program.run.jobs = workflow.jobs;
}

function addNeed({ random, workflow }: Draft): void {
  const [id, job] = random.pick(Object.entries(workflow.jobs));
  const isPossible = (other: string) =>
    !needsOf(job).includes(other) && ![other, ...dependenciesOf(workflow, other)].includes(id);
  for (const need of oneOf(random, Object.keys(workflow.jobs).filter(isPossible))) job.needs = [...needsOf(job), need];
}

function removeNeed({ random, workflow }: Draft): void {
  const jobs = Object.values(workflow.jobs);
  // An undone job must remain a dependency.
  if (jobs.some((job) => undoesOf(job).length > 0)) return;

  const unread = jobs.flatMap((job) =>
    needsOf(job).flatMap((need) => (referencesTo(need).test(JSON.stringify(job)) ? [] : { job, need })),
  );
  for (const { job, need } of oneOf(random, unread)) {
    job.needs = needsOf(job).filter((other) => other !== need);
    if (job.needs.length === 0) delete job.needs;
  }
}
