/**
 * Generates job graphs in which the rules of a Retry and a Skip meet. Compared with test/workflows/generator, a graph
 * has more jobs, and most of them fail, wait at a gate, clean up or exchange artifacts.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { clarifyWork } from "#test/workflows/generator/clear-work.ts";
import { addGitSources } from "#test/workflows/generator/git.ts";
import { declaredInputs } from "#test/workflows/generator/inputs.ts";
import type { Program } from "#test/workflows/generator/program.ts";
import { embed } from "#test/workflows/generator/scope.ts";
import { plainGateSuffix } from "#test/workflows/generator/steps.ts";
import { dependenciesOf, required } from "#test/workflows/interpreter/state.ts";

interface GraphContext {
  readonly random: RandomStream;
  readonly actions: Record<string, ActionSpec>;
  readonly workflows: Record<string, WorkflowSpec>;
  readonly isSmall: boolean;
  often(probability: number): boolean;
  /** Whether to use a feature. Each graph concentrates on a few features, so that their rules are not hidden. */
  uses(feature: Feature, probability: number): boolean;
}

const features = ["gates", "cleanup", "matrices", "calls", "batches", "downloads", "attempts", "conditions"] as const;
type Feature = (typeof features)[number];

/** The features whose rules depend on each other. */
const themes: readonly (readonly Feature[])[] = [
  ["gates"],
  ["gates", "cleanup"],
  ["gates", "calls"],
  ["gates", "matrices", "conditions"],
  ["cleanup"],
  ["cleanup", "matrices", "batches"],
  ["cleanup", "calls"],
  ["downloads", "calls"],
  ["downloads", "matrices"],
  ["attempts", "conditions"],
];

const maxDepth = 2;

/** Fails a job after its last step. */
const missingOutput = { missing: embed("steps.first.outputs.missing") };

/** The features that decide which work a reopened job keeps. */
const themesOfSmallGraphs: readonly (readonly Feature[])[] = [
  ["cleanup"],
  ["cleanup", "conditions"],
  ["attempts"],
  ["matrices", "calls"],
  ["matrices", "batches"],
  ["calls", "downloads"],
];

/** @param isSmall generates one or two jobs with twice as many features, for the rules that apply inside a job */
export function generateGraph(random: RandomStream, isSmall: boolean): Program {
  const enabled = isSmall ? random.pick(themesOfSmallGraphs) : [...random.pick(themes), ...random.some(features, 0.15)];
  const often = (probability: number) => random.chance(isSmall ? 2 * probability : probability);
  const uses = (feature: Feature, probability: number) => enabled.includes(feature) && often(probability);
  const context: GraphContext = { random, actions: {}, workflows: {}, isSmall, often, uses };

  const name = addWorkflow(context, 0);
  const { actions, workflows } = context;
  const program = { actions, workflows, run: { workflowRef: { name }, inputs: { text: "red" } } };
  addGitSources(random, program, ["bash"]);
  clarifyWork(random, program);
  return program;
}

function addWorkflow(context: GraphContext, depth: number): string {
  const { random, workflows } = context;
  const jobs: Record<string, JobSpec> = {};
  const count = context.isSmall ? random.int(1, 2) : depth === 0 ? random.int(3, 6) : random.int(2, 3);
  for (const id of [..."abcdef"].slice(0, count)) jobs[id] = generateJob(context, { jobs }, depth);

  const producer = Object.keys(jobs).find((id) => jobs[id]?.steps && !jobs[id].strategy);
  const name = `flow${Object.keys(workflows).length}`;
  workflows[name] = {
    inputs: { ...declaredInputs, ...(depth > 0 && { file: { type: "artifact" } }) },
    outputs: {
      value: { value: "done" },
      ...(producer && { result: { from: `jobs.${producer}.artifacts.file` } }),
    },
    ...(context.uses("attempts", 0.1) && { env: { ATTEMPT: embed("run.attempt") } }),
    jobs,
  };
  return name;
}

function generateJob(context: GraphContext, earlier: WorkflowSpec, depth: number): JobSpec {
  const { random, uses } = context;
  const needs = random.some(Object.keys(earlier.jobs), 0.45);
  const isMatrix = uses("matrices", depth === 0 ? 0.4 : 0.15);
  const work =
    depth < (context.isSmall ? 1 : maxDepth) && uses("calls", 0.4 / (depth + 1))
      ? generateCall(context, depth, filesOf(context, earlier, needs))
      : uses("batches", 0.4)
        ? generateBatch(context, filesOf(context, earlier, needs))
        : generateStepsJob(context, earlier, needs, isMatrix, depth);

  return {
    ...(needs.length > 0 && { needs }),
    ...(needs.length > 0 && generateCondition(context, earlier, needs, isMatrix)),
    ...(isMatrix && generateStrategy(context)),
    ...(random.chance(0.06) && { "continue-on-error": random.pick([true, embed("inputs.flag")]) }),
    ...work,
  };
}

const outputOf = ({ jobs }: WorkflowSpec, id: string): string =>
  `needs.${id}.outputs.${jobs[id]?.batch ? "failed" : "value"}`;

function generateCondition({ random, uses }: GraphContext, earlier: WorkflowSpec, needs: string[], isMatrix: boolean) {
  if (uses("cleanup", 0.55)) {
    const ancestors = new Set(needs.flatMap((need) => [need, ...dependenciesOf(earlier, need)]));
    const undoes = random.some([...ancestors], 0.7);
    return {
      ...(random.chance(0.9) && { if: random.pick(["always()", "always()", "failure()", "cancelled()"]) }),
      ...(random.chance(0.65) && { undoes: random.chance(0.5) ? undoes : undoes.toReversed() }),
    };
  }

  const need = random.pick(needs);
  const afterGates = [
    "!failure() && !cancelled()",
    "!cancelled()",
    `always() && needs.${need}.result == 'success'`,
    `!cancelled() && ${outputOf(earlier, need)} == 'never'`,
    `${outputOf(earlier, need)} != 'never'`,
  ];
  if (uses("gates", 0.4)) return { if: random.pick(afterGates) };

  const onAttempts = isMatrix ? [] : ["run.attempt == 1", "run.attempt != 1"];
  return uses("conditions", 0.5) && { if: random.pick(["inputs.flag", "!inputs.flag", ...onAttempts, ...afterGates]) };
}

const generateStrategy = ({ random, often }: GraphContext): JobSpec => ({
  strategy: {
    matrix: {
      size: often(0.5) ? embed("fromJSON(inputs.list)") : [1, 2, random.pick([3, 3, embed("inputs.text")])],
      ...(random.chance(0.2) && { exclude: [{ size: 3 }] }),
    },
    "fail-fast": random.chance(0.4),
    ...(random.chance(0.3) && { "max-parallel": 1 }),
    ...(random.chance(0.5) && { "allow-empty": true }),
  },
});

/** Returns at most one reference to a single file of the dependencies. */
const filesOf = ({ uses }: GraphContext, { jobs }: WorkflowSpec, needs: readonly string[]): string[] =>
  needs
    .filter((need) => jobs[need]?.steps && !jobs[need].strategy && uses("downloads", 0.7))
    .map((need) => `jobs.${need}.artifacts.file`)
    .slice(0, 1);

function generateCall(context: GraphContext, depth: number, [from]: readonly string[]): JobSpec {
  const text = context.uses("attempts", 0.3) ? "run.attempt" : context.random.pick(["'red'", "'red'", "inputs.text"]);
  return { uses: addWorkflow(context, depth + 1), with: { text: embed(text), ...(from && { file: { from } }) } };
}

const generateBatch = ({ random }: GraphContext, [itemsFrom]: readonly string[]): JobSpec => ({
  "runs-on": "bash",
  // An item fails if it ends in 7.
  batch: { run: "true", ...(itemsFrom ? { itemsFrom } : { items: random.pick(["[1,7]", "[1,7]", "[1,2]"]) }) },
  ...(random.chance(0.2) && { env: { TEXT: embed("inputs.text") } }),
});

function generateStepsJob(
  context: GraphContext,
  earlier: WorkflowSpec,
  needs: string[],
  isMatrix: boolean,
  depth: number,
): JobSpec {
  const { random, uses } = context;
  const values = [
    ...random.some(["inputs.text"], 0.15),
    ...random.some(isMatrix ? ["strategy.job-index", "strategy.job-total"] : [], 0.2),
    ...random.some(needs, 0.3).map((need) => outputOf(earlier, need)),
  ];
  const artifacts = needs
    .flatMap((need) => (uses("downloads", 0.7) ? downloadOf(context, need, required(earlier.jobs[need])) : []))
    .concat(depth > 0 && uses("downloads", 0.2) ? [{ from: "inputs.file" }] : [])
    .map((download, index) => ({ ...download, path: `in${index}` }));
  const first = {
    id: "first",
    run: [
      `sim output saw first,${values.map(embed)}`,
      ...random.some(["sim artifact file"], 0.9),
      `sim artifact part-${isMatrix ? embed("matrix.size") : 1}`,
    ].join("\n"),
    ...(artifacts.length > 0 && { artifacts }),
  };

  const steps = generateSteps(context, isMatrix ? "matrix" : "job");
  if (uses("gates", 0.45)) steps.splice(random.int(0, steps.length), 0, generateGate(context));
  if (uses("downloads", 0.25)) steps.push(generateDownloadAction(random));
  return {
    "runs-on": "bash",
    outputs: {
      value: uses("attempts", 0.2) ? embed("run.attempt") : "built",
      ...(random.chance(0.04) && missingOutput),
    },
    ...(uses("attempts", 0.1) && { env: { ATTEMPT: embed("run.attempt") } }),
    ...(random.chance(0.05) && { isolation: "Pod" }),
    ...(random.chance(0.05) && { timeout: "1500ms" }),
    steps: steps.toSpliced(random.chance(0.8) ? 0 : 1, 0, first),
  };
}

function downloadOf({ random, workflows }: GraphContext, need: string, { uses, batch, strategy }: JobSpec) {
  const from = `jobs.${need}.artifacts`;
  if (batch) return [];
  if (uses) return workflows[uses]?.outputs?.result && !strategy ? [{ from: `${from}.result` }] : [];

  const file = strategy ? `jobs.${need}.instances.*.artifacts.file` : `${from}.file`;
  const computed = `${from}.${embed("'part-1'")}`;
  return [random.pick([{ from: file }, { from: `${from}.part-1` }, { from: computed }, { from, pattern: "part-*" }])];
}

const generateDownloadAction = (random: RandomStream): StepSpec => ({
  id: "download",
  uses: "actions/download-artifact@v4",
  ...random.pick([
    {},
    { with: { name: "file" } },
    { with: { name: "result" } },
    { with: { name: embed("'file'") } },
    { with: { pattern: "part-*" } },
  ]),
});

function generateSteps(context: GraphContext, owner: "job" | "matrix" | "action"): StepSpec[] {
  const { random, uses } = context;
  const failures = [
    "sim exits 1",
    `sim fails-if ${embed(owner === "matrix" ? "matrix.size == 2" : "run.attempt == 1")}`,
  ];

  return ["one", "two", "three"].slice(0, random.int(1, 3)).map((id) => ({
    id,
    ...(uses("cleanup", owner === "action" ? 0.3 : 0.15) && { if: random.pick(["always()", "failure()"]) }),
    ...(uses("conditions", 0.15) && { if: random.pick(["false", "always()"]) }),
    ...(uses("attempts", 0.3) && { env: { ATTEMPT: embed("run.attempt") } }),
    ...(random.chance(0.05) && { "continue-on-error": true }),
    ...(owner !== "action" && context.often(0.2)
      ? { uses: addAction(context) }
      : { run: context.often(0.2) ? failures[owner === "matrix" ? 1 : random.int(0, 1)] : "sim lasts 1000" }),
  })) as StepSpec[];
}

function addAction(context: GraphContext): string {
  const name = `action${Object.keys(context.actions).length}`;
  context.actions[name] = {
    ...(context.uses("attempts", 0.2) && { env: { ATTEMPT: embed("run.attempt") } }),
    steps: generateSteps(context, "action"),
  };
  return name;
}

function generateGate({ random }: GraphContext): StepSpec {
  const hasOutputs = random.chance(0.25);
  return {
    id: random.pick(["gate1", "gate2"]) + (hasOutputs ? "" : plainGateSuffix),
    ...(random.chance(0.15) && { if: random.pick(["false", "failure()"]) }),
    suspend: {
      ...(hasOutputs && { outputs: { ok: { default: "yes" } } }),
      ...(random.chance(0.4) && { approvers: { users: ["alice", "carol"] } }),
    },
  };
}
