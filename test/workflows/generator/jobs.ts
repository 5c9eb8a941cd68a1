import type { JobSpec } from "#api/kinds/job.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { generateInputs, inputScope } from "./inputs.ts";
import {
  embed,
  type GeneratorContext,
  generateConcurrency,
  generateCondition,
  generateEnv,
  generateRetryPolicy,
  generateTimeout,
  generateTolerance,
  generateValue,
  mergeScopes,
  runScope,
  type Scope,
} from "./scope.ts";
import { type Download, generateSteps } from "./steps.ts";

/** The Workflow or WorkflowRun that jobs are generated for. */
export interface JobOwner {
  readonly name: string;
  /** The number of calls above it. */
  readonly depth: number;
  readonly hasInputs: boolean;
  /** The probability that a job is in a concurrency group. */
  readonly grouping: number;
}

/** A job, and what later jobs can read from it. */
export interface GeneratedJob {
  readonly id: string;
  readonly spec: JobSpec;
  readonly output: string;
  readonly downloads?: readonly Download[];
  readonly hasItems?: boolean;
}

interface JobPosition {
  readonly id: string;
  readonly owner: JobOwner;
  readonly needs: readonly GeneratedJob[];
  readonly scope: Scope;
  readonly isMatrix: boolean;
}

const maxDepth = 2;

const matrixScope: Scope = {
  values: ["matrix.size", "strategy.job-index", "strategy.job-total"],
  tests: ["matrix.size == 1", "matrix.size == 2"],
};

export function generateJobs(context: GeneratorContext, owner: JobOwner): GeneratedJob[] {
  const { random } = context;
  const jobs: GeneratedJob[] = [];
  for (const id of ["a", "b", "c", "d"].slice(0, owner.depth === 0 ? random.int(2, 4) : random.int(1, 2))) {
    jobs.push(generateJob(context, owner, id, random.some(jobs, 0.5)));
  }

  return jobs;
}

function generateJob(
  context: GeneratorContext,
  owner: JobOwner,
  id: string,
  needs: readonly GeneratedJob[],
): GeneratedJob {
  const { random, wants } = context;
  // Some jobs read no input, so that a Retry with other inputs has results to keep.
  const outer = mergeScopes(
    runScope,
    ...(owner.hasInputs && random.chance(0.6) ? [inputScope] : []),
    ...needs.map(scopeOf),
  );
  const isMatrix = random.chance(owner.depth === 0 ? 0.22 : 0.08);
  const isCall = owner.depth < maxDepth && random.chance(singleFilesOf(needs).length > 0 ? 0.3 : 0.13);
  const scope = isMatrix ? mergeScopes(outer, matrixScope) : outer;
  const generate = isCall ? generateCall : wants("batch", 0.07) ? generateBatch : generateStepsJob;
  const job = generate(context, { id, owner, needs, scope, isMatrix });
  // The manual does not specify what a Retry of one instance does if the attempt number makes the matrix's condition
  // false.
  const tests = outer.tests.map((test) => (isMatrix && runScope.tests.includes(test) ? "true" : test));
  const spec: JobSpec = {
    ...(needs.length > 0 && { needs: needs.map((need) => need.id) }),
    ...(random.chance(needs.length > 0 ? 0.5 : 0.12) && { if: generateCondition(random, { ...outer, tests }) }),
    ...(isMatrix && { strategy: generateStrategy(random, owner, needs) }),
    ...(random.chance(0.2) && generateRetryPolicy(random, job.spec.batch ? "batch" : "job")),
    ...(random.chance(0.12) && generateTolerance(random, scope)),
    // A caller that shared a group with the jobs that it calls would wait for itself.
    ...(wants("concurrency", owner.grouping) && generateConcurrency(context, isCall ? `calls${owner.depth}` : "jobs")),
    ...(!isCall && random.chance(0.08) && generateRequests(random, scope)),
    ...job.spec,
  };
  const downloads = isMatrix ? job.downloads?.flatMap((download) => [download, gathering(download)]) : undefined;
  return { ...job, spec, ...(downloads && { downloads }) };
}

/**
 * The amounts fit on any Runtime, because the interpreter does not model waiting for capacity. A computed amount can be
 * invalid.
 */
function generateRequests(random: RandomStream, scope: Scope): Pick<JobSpec, "resources"> {
  const runs = random.pick([1, embed(`(${random.pick(scope.tests)}) && '1' || 'many'`)]);
  return { resources: { requests: { runs, memory: "0Gi" } } };
}

const gathering = (download: Download): Download => ({
  ...download,
  from: download.from.replace(".artifacts", ".instances.*.artifacts"),
});

const scopeOf = ({ id, output, spec }: GeneratedJob): Scope => ({
  values: [
    `needs.${id}.outputs.${output}`,
    `needs.${id}.outputs.${output} || 'none'`,
    `needs.${id}.result`,
    ...(spec.strategy ? [`outputs.${output}`, "matrix.size", "result", "outcome"] : []).map(
      (member) => `join(needs.${id}.instances.*.${member})`,
    ),
  ],
  tests: [`needs.${id}.result == 'success'`, `needs.${id}.result != 'skipped'`],
});

function generateStrategy(
  random: RandomStream,
  owner: JobOwner,
  needs: readonly GeneratedJob[],
): NonNullable<JobSpec["strategy"]> {
  const lists = needs.filter(({ spec }) => spec.outputs?.list).map(({ id }) => `needs.${id}.outputs.list`);
  if (owner.hasInputs) lists.push("inputs.list");

  const isComputed = lists.length > 0 && random.chance(0.5);
  const matrix = {
    size: isComputed ? embed(`fromJSON(${random.pick(lists)})`) : [1, 2, 3].slice(0, random.int(2, 3)),
    // The instances follow the alphabetical order of the keys, in which this key comes first.
    ...(random.chance(0.15) && { area: ["north", "south"] }),
    ...(random.chance(0.15) && {
      system: ["linux", "mac"],
      exclude: [random.pick([{ size: 1, system: "mac" }, { system: "Linux" }])],
    }),
    ...(random.chance(0.2) && { include: [random.pick([{ size: 4 }, { size: 2, extra: "two" }, { extra: "all" }])] }),
    // A literal matrix with this entry would be rejected, and a computed matrix fails its job.
    ...(isComputed && random.chance(0.1) && { include: [{ size: [4, 5] }] }),
  };
  // Without other values, such an entry would become an instance whose scripts cannot use its list.
  const hasList = matrix.include?.some((entry) => "size" in entry && Array.isArray(entry.size));
  return {
    matrix,
    ...(isComputed && random.chance(0.7) && !hasList && { "allow-empty": true }),
    ...(random.chance(0.4) && { "fail-fast": random.chance(0.2) }),
    ...(random.chance(0.3) && { "max-parallel": random.int(1, 2) }),
  };
}

/** Returns the references that name one artifact of these jobs. */
export const singleFilesOf = (jobs: readonly GeneratedJob[]): { from: string }[] =>
  jobs.flatMap(({ downloads = [] }) =>
    downloads.flatMap(({ from }) => (/^jobs\.\w+\.artifacts\./.test(from) ? { from } : [])),
  );

/** Every called Workflow has an optional artifact input. */
const inputFilesOf = ({ depth }: JobOwner) => (depth > 0 ? [{ from: "inputs.file" }] : []);

function generateCall(
  { random, addWorkflow, returningFile }: GeneratorContext,
  { id, owner, needs, scope }: JobPosition,
): GeneratedJob {
  const files = [...singleFilesOf(needs), ...inputFilesOf(owner)];
  const inputs = {
    ...generateInputs(random),
    text: generateValue(random, scope),
    ...(files.length > 0 && { file: random.pick(files) }),
  };
  const uses = addWorkflow(owner.depth + 1);
  const downloads = [".result", ""].map((name) => ({ from: `jobs.${id}.artifacts${name}`, path: id }));
  return { id, output: "value", spec: { uses, with: inputs }, ...(returningFile.has(uses) && { downloads }) };
}

/** As in test/simulation/item-worker.ts, an item is a duration in milliseconds, and fails if it ends in 7. */
function generateBatch(
  { random, runtimes, wants }: GeneratorContext,
  { id, owner, needs, scope }: JobPosition,
): GeneratedJob {
  const source = needs.find(({ hasItems }) => hasItems);
  const batch = {
    run: 'case "$1" in *7) exit 1 ;; esac',
    ...(source
      ? { itemsFrom: `jobs.${source.id}.artifacts.items` }
      : random.pick([{ items: "1\n2" }, { items: "[1,7]" }, { completions: 2 }, { items: "[]" }])),
    ...(random.chance(0.6) && { "allow-empty": true }),
    ...(random.chance(0.3) && { parallelism: 1 }),
    ...(random.chance(0.2) && { backoffLimitPerIndex: 1 }),
    ...(random.chance(0.2) && { maxFailedIndexes: 1 }),
    ...(random.chance(0.2) && { itemTimeout: "1m" }),
    ...(wants("artifacts", 0.2) && { artifacts: true }),
  };
  const env = { SAW: `${owner.name}/${id}/batch,${generateValue(random, scope)}` };
  return { id, output: random.pick(["succeeded", "failed"]), spec: { "runs-on": random.pick(runtimes), env, batch } };
}

function generateStepsJob(context: GeneratorContext, { id, owner, needs, scope, isMatrix }: JobPosition): GeneratedJob {
  const { random, runtimes, wants } = context;
  const hasFile = wants("artifacts", owner.depth > 0 ? 0.5 : 0.3);
  const hasItems = !hasFile && !isMatrix && wants("artifacts", 0.15);
  const { steps, output } = generateSteps(context, {
    kind: isMatrix ? "matrix" : "job",
    label: `${owner.name}/${id}`,
    scope,
    downloads: [
      ...needs.flatMap(({ downloads = [] }) => downloads),
      ...inputFilesOf(owner).map((file) => ({ ...file, path: "input" })),
    ],
    uploads: [
      ...(hasFile ? [`sim artifact file-${isMatrix ? embed("matrix.size") : 1}`] : []),
      ...(hasFile && isMatrix ? ["sim artifact part"] : []),
      ...(hasItems ? ["sim items items 1 2 3"] : []),
    ],
  });
  const spec: JobSpec = {
    "runs-on": random.pick(runtimes),
    ...generateEnv(random, "job", scope),
    ...(random.chance(0.15) && generateTimeout(random)),
    ...(wants("isolation", 0.04) && { isolation: "Pod" as const }),
    outputs: {
      value: output,
      ...(random.chance(0.4) && { list: random.pick(["[2,1]", "[]", `[${embed("run.attempt")},5]`]) }),
    },
    steps,
  };
  const from = `jobs.${id}.artifacts`;
  const downloads = [
    { from: `${from}.file-1`, path: id },
    { from, path: id },
    ...(isMatrix ? [{ from: `${from}.part`, path: id }] : []),
    { from, pattern: "*-1", path: id },
  ];
  return { id, output: "value", spec, hasItems, ...(hasFile && { downloads }) };
}
