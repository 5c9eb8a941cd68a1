/**
 * Generates pipelines that ask for approval, set something up, fail, and clean up. Random graphs rarely have this
 * shape, to which most rules of a Retry and a Skip apply.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { clarifyWork, simplifyConditions } from "./clear-work.ts";
import { generateProgram, type Program, type ProgramOptions } from "./program.ts";
import { embed } from "./scope.ts";
import { plainGateSuffix } from "./steps.ts";

/**
 * Generates a pipeline or a random graph.
 *
 * @param cleanupRandom a separate stream, so that a change to this file does not shift the random graphs
 */
export function generateWithCleanup(
  random: RandomStream,
  cleanupRandom: RandomStream,
  options: ProgramOptions,
): Program {
  const draft = generateProgram(random, options);
  const isPipeline = cleanupRandom.chance(0.15);
  const program = isPipeline ? generatePipeline(cleanupRandom, options) : draft;
  if (!isPipeline) addUndoes(cleanupRandom, program);

  // A few programs keep their conditions, and may be rejected.
  if (cleanupRandom.chance(0.15)) simplifyConditions(program);
  else clarifyWork(cleanupRandom, program);
  return program;
}

function generatePipeline(random: RandomStream, { name, runtimes }: ProgramOptions): Program {
  const script = (job: string, id: string, ...values: string[]): StepSpec => ({
    id,
    run: `sim output saw ${[`${name}/${job}/${id}`, ...values.map(embed)].join(",")}`,
  });
  const job = (steps: StepSpec[], more: JobSpec = {}): JobSpec => ({
    "runs-on": random.pick(runtimes),
    ...more,
    steps,
  });
  const maybeMatrix = () => random.chance(0.15) && { strategy: { matrix: { size: [1, 2] }, "fail-fast": false } };

  const check = script("work", "script3");
  const steps = [
    ...random.some([{ id: `gate2${plainGateSuffix}`, suspend: {} }], 0.12),
    script("work", "script2", ...random.some(["job.attempt"], 0.2)),
    {
      ...check,
      run: `${check.run}\nsim fails-if ${embed(random.chance(0.7) ? "run.attempt == 1" : "run.attempt != 3")}`,
    },
    ...random.some([{ ...script("work", "script4"), if: "failure()" }], 0.3),
  ];
  const work = job(steps, { outputs: { value: "built" } });
  const called: WorkflowSpec = {
    outputs: { value: { value: embed("jobs.work.outputs.value") } },
    jobs: { first: job([script("first", "script1")]), work: { ...work, needs: ["first"] } },
  };
  const isCall = random.chance(0.15);
  const isGateFirst = random.chance(0.7);
  const gate = { id: "gate1", suspend: { outputs: { ok: { default: "yes" } } } };
  const jobs: WorkflowSpec["jobs"] = {
    approve: job([gate], { outputs: { value: embed("steps.gate1.outputs.ok") } }),
    setup: job([script("setup", "script1")], { ...maybeMatrix() }),
    work: {
      needs: isGateFirst ? ["approve", "setup"] : ["setup"],
      ...(isGateFirst && random.chance(0.15) && { if: "needs.approve.outputs.value == 'yes'" }),
      ...maybeMatrix(),
      ...(isCall ? { uses: `${name}-called1` } : work),
    },
    use: job([script("use", "script1", ...random.some(["needs.work.outputs.value"], 0.7))], {
      needs: isGateFirst ? ["work"] : ["approve", "work"],
      ...(random.chance(0.15) && { if: "always() && needs.work.result == 'success'" }),
    }),
    cleanup: job([script("cleanup", "script1")], {
      needs: [random.pick(["work", "use"])],
      if: random.pick(["always()", "always()", "failure()", "!cancelled()", "cancelled()"]),
      ...(random.chance(0.7) && { undoes: random.pick(["setup", ["setup"], ["setup", "work"], ["work"], []]) }),
    }),
  };
  return { actions: {}, workflows: isCall ? { [`${name}-called1`]: called } : {}, run: { jobs } };
}

/** Adds `undoes` to some jobs of a random graph. */
function addUndoes(random: RandomStream, { run, workflows }: Program): void {
  for (const job of [run, ...Object.values(workflows)].flatMap(({ jobs = {} }) => Object.values(jobs))) {
    if (job.needs !== undefined && random.chance(job.if ? 0.4 : 0.1)) job.undoes = random.some([job.needs].flat(), 0.7);
  }
}
