import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { declaredInputs, generateInputs, inputScope } from "./inputs.ts";
import { type GeneratedJob, generateJobs, type JobOwner, singleFilesOf } from "./jobs.ts";
import { embed, type Feature, type GeneratorContext, generateConcurrency, generateEnv } from "./scope.ts";
import { generateSteps } from "./steps.ts";

/** A WorkflowRun and the objects that it uses, by name. A called Workflow comes before its caller. */
export interface Program {
  readonly actions: Readonly<Record<string, ActionSpec>>;
  readonly workflows: Readonly<Record<string, WorkflowSpec>>;
  readonly run: WorkflowRunSpec;
}

export interface ProgramOptions {
  /** Whether the cluster saves workspaces, and lets a scenario replace its Pods. */
  readonly replacesPods?: boolean;
  /** The name of the top-level Workflow, and the prefix of all other names. */
  readonly name: string;
  readonly runtimes: readonly string[];
  /** Lets Workflows have a source, for tests that upload it. */
  readonly sources?: boolean;
  /** Programs with the same prefix share concurrency groups. Defaults to `name`. */
  readonly groupPrefix?: string;
  /** Lets gates name their approvers, for tests that can act as those users. */
  readonly approvers?: boolean;
  /** Whether the Runtimes list the Secret and the ConfigMap of the simulation. */
  readonly valueFrom?: boolean;
  /** Whether the agents can fetch the repository of the simulation. */
  readonly git?: boolean;
  /** Lets jobs use built-in actions with caches, for tests that only simulate the step runner. */
  readonly caches?: boolean;
  /** Lets users edit the program after its run, and start runs that reuse the results. */
  readonly continuations?: boolean;
  readonly without?: readonly Feature[];
}

/** Returns the top-level Workflow, or the inline jobs. */
export const workflowOf = ({ run, workflows }: Program): WorkflowSpec =>
  workflows[run.workflowRef?.name ?? ""] ?? { jobs: run.jobs ?? {} };

/** Generates a program from the keys that affect control flow or data. It is valid after `clarifyWork`. */
export function generateProgram(random: RandomStream, options: ProgramOptions): Program {
  const { name, runtimes, groupPrefix = name, approvers = false, without = [] } = options;
  const actions: Record<string, ActionSpec> = {};
  const workflows: Record<string, WorkflowSpec> = {};
  // Groups are concentrated in a few programs, because scattered members would never meet.
  const grouping = random.chance(0.2) ? 0.6 : 0;
  let count = 0;
  const context: GeneratorContext = {
    random,
    runtimes,
    groupPrefix,
    approvers,
    wants: (feature, probability) => random.chance(probability) && !without.includes(feature),
    returningFile: new Set(),
    addAction() {
      const action = `${name}-action${++count}`;
      actions[action] = generateAction(context, action);
      return action;
    },
    addWorkflow(depth) {
      const workflow = depth === 0 ? name : `${name}-called${++count}`;
      workflows[workflow] = generateWorkflow(context, { name: workflow, depth, grouping, hasInputs: true });
      return workflow;
    },
  };
  const run: WorkflowRunSpec = {
    ...(random.chance(0.15)
      ? { jobs: specsOf(generateJobs(context, { name, depth: 0, grouping, hasInputs: false })) }
      : { workflowRef: { name: context.addWorkflow(0) }, inputs: { text: "red", ...generateInputs(random) } }),
    ...(random.chance(0.15) && { timeout: `${random.int(1, 12)}750ms` }),
    ...(random.chance(grouping > 0 ? 0.4 : 0.1) && { parallelism: random.int(1, 2) }),
    ...(random.chance(0.04) && { suspend: true }),
  };
  if (random.chance(0.5)) run.scheduledTime = "2026-03-01T00:30:00+01:00";

  for (const workflow of Object.values(workflows))
    if (random.chance(0.1)) workflow.timeout = `${random.int(1, 12)}250ms`;
  return { actions, workflows, run };
}

const specsOf = (jobs: readonly GeneratedJob[]) => Object.fromEntries(jobs.map(({ id, spec }) => [id, spec]));

function generateWorkflow(context: GeneratorContext, owner: JobOwner): WorkflowSpec {
  const { random, wants } = context;
  const jobs = generateJobs(context, owner);
  const { id, output } = random.pick(jobs);
  const files = singleFilesOf(jobs);
  const result = owner.depth > 0 && files.length > 0 && random.pick(files);
  if (result) context.returningFile.add(owner.name);

  const declarations = {
    inputs: { ...declaredInputs, ...(owner.depth > 0 && { file: { type: "artifact" as const } }) },
    outputs: { value: { value: embed(`jobs.${id}.outputs.${output}`) }, ...(result && { result }) },
  };
  return {
    ...(random.chance(0.1) ? { on: { workflow_call: declarations } } : declarations),
    ...generateEnv(random, "workflow", inputScope),
    ...(wants("concurrency", owner.grouping) && generateConcurrency(context, `runs${owner.depth}`)),
    jobs: specsOf(jobs),
  };
}

function generateAction(context: GeneratorContext, label: string): ActionSpec {
  const { steps, output } = generateSteps(context, {
    kind: "action",
    label,
    scope: inputScope,
    downloads: [],
    uploads: [],
  });
  return {
    inputs: declaredInputs,
    outputs: { value: { value: output } },
    ...generateEnv(context.random, "action", inputScope),
    steps,
  };
}
