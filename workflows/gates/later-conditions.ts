/** Finds the conditions that can let a step or a job run although an earlier gate has not opened. */
import type { Expr } from "@actions/expressions";
import { ancestorsOf, buildGraph } from "../compile/graph.ts";
import { canBecomeTrue, parseCondition, truthIn } from "../expressions/partial.ts";
import { callsStatusFunction } from "../expressions/usage.ts";
import type { PlainJob, PlainStep } from "../plain/model.ts";
import { type Assume, canAsk, type Gate, inStepsOf, situationOf, unansweredOutcomes } from "./situations.ts";

type Jobs = Readonly<Record<string, PlainJob>>;
type IsGate = (step: PlainStep) => boolean;

/** A condition with a status function, or the condition of a step in a job that has such a condition. */
export interface LaterCondition {
  readonly jobId: string;
  /** Undefined for the job's own condition. */
  readonly step?: PlainStep;
  /** Undefined if the condition is invalid. */
  readonly tree: Expr | undefined;
  /** The gates before it. */
  readonly gates: readonly Gate[];
  readonly assume: Assume;
}

/** Also true for an invalid condition. */
export function hasStatusFunction(work: { readonly if?: unknown }): boolean {
  const tree = parseCondition(work.if);
  return tree === undefined || callsStatusFunction(tree);
}

/**
 * @param gated the IDs of the jobs that contain the gates to check, at any depth
 * @param isGate selects the gates to check among the steps
 * @param hidesAnswer see {@link Gate.hidesAnswer}
 */
export function* laterConditions(
  jobs: Jobs,
  gated: ReadonlySet<string>,
  isGate: IsGate,
  hidesAnswer: (jobId: string) => boolean = () => false,
): Generator<LaterCondition> {
  const { graph } = buildGraph(jobs, "");
  /** For each job, by lowercase name, the jobs that must succeed before it runs. */
  const prerequisites = new Map<string, ReadonlySet<string>>();
  const gateIn = (name: string, { needs }: PlainJob): Gate => ({
    context: "needs",
    name,
    condition: conditionToAsk(jobs[name], isGate),
    hidesAnswer: hidesAnswer(name),
    isDirect: needs.includes(name),
    guards: (other) => prerequisites.get(other)?.has(name) === true,
    earlier: new Set(ancestorsOf(name, graph).map((id) => id.toLowerCase())),
  });

  for (const jobId of graph.order) {
    const job = jobs[jobId];
    if (job === undefined) continue;

    yield* conditionsInJob(jobId, job, isGate);
    const ancestors = ancestorsOf(jobId, graph);
    if (!hasStatusFunction(job)) {
      prerequisites.set(jobId.toLowerCase(), new Set(ancestors));
      continue;
    }

    const tree = parseCondition(job.if);
    const gates = ancestors.filter((id) => gated.has(id)).map((name) => gateIn(name, job));
    yield { jobId, tree, gates, assume: situationOf };
    yield* conditionsOfSteps(jobId, job, tree, gates);
    prerequisites.set(jobId.toLowerCase(), namesOfRequired(gates, tree));
  }
}

/** A gate at the end of a job is there for the later jobs, so its own condition counts too. */
function conditionToAsk(job: PlainJob | undefined, isGate: IsGate): Expr | undefined {
  const last = lastStepOf(job);
  return parseCondition(last && isGate(last) && hasStatusFunction(last) ? last.if : job?.if);
}

/** Ignores the steps that kruntimes adds. */
const lastStepOf = (job: PlainJob | undefined): PlainStep | undefined =>
  job?.steps?.findLast(({ task }) => task?.phase !== "post");

function* conditionsInJob(jobId: string, { steps = [] }: PlainJob, isGate: IsGate): Generator<LaterCondition> {
  const gates: Gate[] = [];
  const names = new Set<string>();
  /** The indexes of the steps without a status function, by lowercase name. */
  const ordinary = new Map<string, number>();
  /** For each other step, the gates that it requires. */
  const prerequisites = new Map<string, ReadonlySet<string>>();
  for (const [index, step] of steps.entries()) {
    const { name } = step;
    const tree = parseCondition(step.if);
    if (!hasStatusFunction(step)) ordinary.set(name.toLowerCase(), index);
    // Another gate only asks, and is judged by the work after it.
    else if (step.suspend === undefined) {
      yield { jobId, step, tree, gates, assume: situationOf };
      prerequisites.set(name.toLowerCase(), namesOfRequired(gates, tree));
    }

    const guards = (other: string) => (ordinary.get(other) ?? -1) > index || !!prerequisites.get(other)?.has(name);
    if (isGate(step))
      gates.unshift({ context: "steps", name, condition: tree, isDirect: true, guards, earlier: new Set(names) });

    names.add(name.toLowerCase());
  }
}

/** A job that runs regardless of a gate can leave the check to its steps. */
function* conditionsOfSteps(
  jobId: string,
  job: PlainJob,
  jobTree: Expr | undefined,
  all: readonly Gate[],
): Generator<LaterCondition> {
  const gates = all.filter((gate) =>
    unansweredOutcomes(gate).some((outcome) => !jobTree || truthIn(situationOf(gate, outcome), jobTree) !== false),
  );
  if (gates.length === 0) return;

  const assume = inStepsOf(job);
  for (const step of job.steps ?? [])
    if (step.if !== undefined) yield { jobId, step, tree: parseCondition(step.if), gates, assume };
}

/** Whether a condition can be true after a gate has asked, and has ended with this result. */
export const canRunAfter = (gate: Gate, result: "success" | "failure", tree: Expr, hasOtherFailure: boolean): boolean =>
  canAsk(gate, hasOtherFailure) && truthIn(situationOf(gate, { result, hasOtherFailure }), tree) !== false;

/** Returns the gates whose approval a condition requires. */
function namesOfRequired(gates: readonly Gate[], tree: Expr | undefined): Set<string> {
  const runsAfter = (gate: Gate, result: "success" | "failure") =>
    tree === undefined || [false, true].some((hasOtherFailure) => canRunAfter(gate, result, tree, hasOtherFailure));
  return new Set(
    gates.filter((gate) => runsAfter(gate, "success") && !runsAfter(gate, "failure")).map(({ name }) => name),
  );
}

/**
 * Returns a gate whose rejection the condition respects, although the condition can be true if the gate has no answer.
 * Ignores cleanup such as `if: cancelled()`, which an approval does not start. An invalid condition passes any gate.
 */
export function findUnanswered({ tree, gates, assume }: LaterCondition): Gate | undefined {
  return gates.find((gate) =>
    unansweredOutcomes(gate).some((outcome) => {
      if (tree === undefined) return true;

      const { hasOtherFailure } = outcome;
      const rejected = assume(gate, { result: "failure", hasOtherFailure });
      const approved = assume(gate, { result: "success", hasOtherFailure });
      return canBecomeTrue(tree, rejected, assume(gate, outcome)) && canBecomeTrue(tree, rejected, approved);
    }),
  );
}

/** Limits the time of an admission request. */
export const maxCheckCost = 500_000;

/** Returns the number of gates times the length of the conditions that {@link laterConditions} examines. */
export function checkCost(jobs: Jobs, gated: ReadonlySet<string>): number {
  const lengthOf = (work: { readonly if?: unknown }) => String(work.if ?? "").length;
  let cost = 0;
  for (const job of Object.values(jobs)) {
    const { steps = [] } = job;
    const ownGates = steps.filter(({ suspend }) => suspend).length;
    for (const step of steps) if (ownGates > 0 && hasStatusFunction(step)) cost += ownGates * lengthOf(step);
    if (hasStatusFunction(job)) for (const work of [job, ...steps]) cost += gated.size * lengthOf(work);
  }

  return cost;
}
