import type { JobSpec } from "#api/kinds/job.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { needsOf } from "../interpreter/state.ts";
import {
  isUnclear,
  type LaterWork,
  laterWork,
  statusPartOf,
  toleratesRejection,
  workflowsOf,
} from "../interpreter/unclear-work.ts";
import type { Program } from "./program.ts";

/** Makes a program valid, by stating for the work after each gate whether it needs the approval. */
export function clarifyWork(random: RandomStream, program: Program): void {
  for (const job of workflowsOf(program).flatMap(({ jobs }) => Object.values(jobs)))
    if (toleratesRejection(program, job)) delete job["continue-on-error"];

  // The new condition of a job with a gate can make the conditions after it unclear.
  for (let work = nextUnclear(program); work !== undefined; work = nextUnclear(program)) mentionGates(random, work);
}

/** The interpreter cannot judge a condition that also tests other values. */
const isJudged = ({ part, gates }: LaterWork): boolean =>
  part.if === statusPartOf(part.if) || gates.every(({ result }) => `${part.if}`.includes(result));

const nextUnclear = (program: Program): LaterWork | undefined =>
  laterWork(program).find((work) => !isJudged(work) || isUnclear(work) || checksOnlyRejection(work));

/** A generated test of a gate's outcome could be true for a gate without an answer. */
const checksOnlyRejection = ({ part }: LaterWork): boolean => /!=|!\(/.test(`${part.if}`);

function mentionGates(random: RandomStream, { part, gates }: LaterWork): void {
  const status = statusPartOf(part.if);
  const results = gates.map(({ result }) => result);
  part.if = random.chance(0.5)
    ? [`(${status})`, ...results.map((result) => `${result} == 'success'`)].join(" && ")
    : [status, ...results.map((result) => `${result} == 'failure'`)].join(" || ");

  const jobs = gates.flatMap(({ job }) => job ?? []);
  if (jobs.length > 0) Object.assign(part, { needs: [...new Set([...needsOf(part as JobSpec), ...jobs])] });
}

/** Leaves only the status functions in the conditions after gates, so that the interpreter knows which are unclear. */
export function simplifyConditions(program: Program): void {
  for (const { jobs } of workflowsOf(program))
    for (const part of Object.values(jobs).flatMap((job) => [job, ...(job.steps ?? [])]))
      if (/\(\)/.test(`${part.if}`)) part.if = statusPartOf(part.if);
}
