/** Generates finished runs with the reference interpreter, and the Retries and Skips that their users send. */
import { RandomStream } from "#test/simulation/random-stream.ts";
import type { Program } from "#test/workflows/generator/program.ts";
import { generateRetry, generateSkip, type RetrySpec } from "#test/workflows/generator/retry.ts";
import { interpret } from "#test/workflows/interpreter/interpret.ts";
import { outputNames } from "#test/workflows/interpreter/skip.ts";
import { isUnfinished, type JobResult, type StoredRun } from "#test/workflows/interpreter/state.ts";
import { uniformTiming } from "#test/workflows/interpreter/timeline.ts";
import type { Attempt } from "#test/workflows/scenario.ts";
import { generateGraph } from "./graphs.ts";
import { generateShape, type Shape } from "./shapes.ts";

export interface FinishedRun {
  readonly program: Program;
  readonly stored: StoredRun;
  readonly phase: "Succeeded" | "Failed";
  readonly shape?: Shape;
  /** The actions to try, besides the random actions. */
  readonly requests: readonly Request[];
}

/** The options of a Retry or of a Skip. */
export type Request = Pick<Attempt, "retry" | "skip">;

/** Each way to keep work inside a job, also while the instances of a matrix move. */
const keepingWork: readonly Request[] = [
  { fromFailedStep: true },
  { fromFailedStep: true, ignoreCleanup: true },
  { failedItems: true },
  { failedItems: true, inputs: { list: "[2,1]" } },
  { fromFailedStep: true, inputs: { list: "[2]" } },
].map((retry) => ({ retry }));

/** Returns the run after each of its attempts. */
export function* generateFinishedRuns(seed: number): Generator<FinishedRun> {
  const random = new RandomStream(seed, "finished run");
  const shape = generateShape(random, seed);
  const isSmall = !shape && seed % 2 === 0;
  const { program, attempts: given } = shape ?? { program: generateGraph(random, isSmall), attempts: [] };

  const attempts: Attempt[] = [];
  let request: Request = {};
  while (attempts.length < (given.length || (isSmall ? 1 : 3))) {
    attempts.push(given[attempts.length] ?? { ...request, ...generateUsers(random) });
    const { outcomes, stored } = interpret({ program, attempts }, uniformTiming(new RandomStream(seed, "timing"), 0));
    const phase = outcomes.at(-1)?.phase;
    if (phase !== "Succeeded" && phase !== "Failed") return;

    const run = {
      program,
      stored,
      phase,
      requests: isSmall ? keepingWork : (shape?.requests ?? []),
      ...(shape && { shape }),
    } as const;
    request = generateRequest(random, run);
    yield run;
  }
}

function generateUsers(random: RandomStream): Attempt {
  const answer = () => random.weighted({ yes: 5, reject: 1 });
  const stop = { action: random.pick(["Stop", "Stop", "Terminate"] as const), atMs: random.int(0, 5) * 1000 + 700 };
  return { answers: { gate1: answer(), gate2: answer() }, actions: random.some([stop], 0.35) };
}

/** Lists the jobs of a run and their instances by ID. */
export const jobsAndInstances = ({ git, jobs }: StoredRun): [string, JobResult][] =>
  [...(git.job ? [["source", git.job] as const] : []), ...jobs].flatMap(([id, job]) => [
    [id, job],
    ...(job.instances ?? []).map((instance, index): [string, JobResult] => [`${id}.${index}`, instance]),
  ]);

export function generateRequest(random: RandomStream, { program, stored }: FinishedRun): Request {
  const results = jobsAndInstances(stored).sort(([a], [b]) => a.localeCompare(b));
  const all = results.map(([id]) => id);
  const failed = results.filter(([, result]) => isUnfinished(result) && result.phase !== "Skipped").map(([id]) => id);

  if (random.chance(failed.length > 0 ? 0.3 : 0.03)) {
    const id = random.pick(failed.length > 0 && random.chance(0.9) ? failed : all);
    const job = stored.workflow.jobs[id.replace(/\..*/, "")] ?? {};
    const skip = generateSkip(random, id, outputNames(job, program.workflows[job.uses ?? ""]));
    const empty = Object.keys(skip.outputParameters ?? {}).map((name) => [name, ""]);
    return { skip: random.chance(0.3) ? { ...skip, outputParameters: Object.fromEntries(empty) } : skip };
  }

  const retry = generateRetry(random, { all, failed, hasInputs: random.chance(0.4) });
  const list = random.chance(0.15) && {
    inputs: { list: random.pick(["[]", "[2]", "[2,1]", "[3,1]", "[1,2,3]", "[1, 2]"]) },
  };
  return { retry: { ...retry, ...list, ...(random.chance(0.15) && generateSelector(random, all)) } };
}

/** Generates a selector that matches several jobs, or matches jobs by their steps. */
function generateSelector(random: RandomStream, ids: readonly string[]): RetrySpec {
  const id = random.pick(ids);
  const nodeFieldSelector = random.pick([
    `job!=${id}`,
    `type=Job,name!=${id}`,
    `displayName=${id}`,
    `name=${id}/one`,
    "displayName==two",
    `job=${id},startTime!=never`,
    "type=Gate",
    "type=Step,phase=Failed",
    "step=one,phase=Succeeded",
    "type=Job,phase=Cancelled",
  ]);
  return { nodeFieldSelector, restartSuccessful: random.chance(0.3) };
}
