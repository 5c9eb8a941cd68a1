/** Rejects the work after a gate that could run without an approval, unless it is clearly cleanup. */
import type { Expr } from "@actions/expressions";
import { Binary } from "@actions/expressions/ast";
import { invalid, tooLong } from "#api/validation/rule.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { literalText, requirementsOf, truthIn } from "../expressions/partial.ts";
import { callsStatusFunction, childrenOf, usageOf } from "../expressions/usage.ts";
import type { PlainJob, PlainStep } from "../plain/model.ts";
import type { JobPlan } from "../plan.ts";
import {
  canRunAfter,
  checkCost,
  findUnanswered,
  type LaterCondition,
  laterConditions,
  maxCheckCost,
} from "./later-conditions.ts";
import { isPause, questionsOf } from "./questions.ts";
import { canAsk, type Gate, isContextOf, isResultField, situationOf } from "./situations.ts";

interface Definition {
  readonly jobs: Readonly<Record<string, PlainJob>>;
  readonly plans: ReadonlyMap<string, JobPlan>;
  /** The path of the jobs. */
  readonly path: string;
}

const maxErrors = 10;

const isQuestion = ({ suspend }: PlainStep): boolean => suspend !== undefined && !isPause(suspend);

export function unclearWorkErrors(definition: Definition): FieldError[] {
  const { jobs, plans, path } = definition;
  const gated = [...plans.values()].filter((job) => questionsOf(job).asks);
  if (gated.length === 0) return [];

  const ids = new Set(gated.map(({ id }) => id));
  const cost = checkCost(jobs, ids);
  if (cost > maxCheckCost) {
    const message = `the number of gates times the length of the conditions with a status function is ${cost}, but the limit is ${maxCheckCost}`;
    return [tooLong(path, message, "Move some jobs to a called Workflow.")];
  }

  const hidden = new Set(gated.filter((job) => questionsOf(job).hidesAnswer).map(({ id }) => id));
  const conditions = laterConditions(jobs, ids, isQuestion, (id) => hidden.has(id));
  const conditionErrors = conditions.flatMap((later) => errorsOf(later, definition));
  return [...gated.flatMap(toleranceErrors), ...conditionErrors.take(maxErrors)];
}

function toleranceErrors({ path, continueOnError }: JobPlan): FieldError[] {
  if (continueOnError === false) return [];
  return [
    invalid(
      under(path, "continue-on-error"),
      "this job has a gate, so a rejection or a missing answer would count as an approval",
      "Set continue-on-error on the steps that may fail. To let the run succeed after a no, give the gate an output with the options yes and no.",
    ),
  ];
}

function errorsOf(later: LaterCondition, definition: Definition): FieldError[] {
  const { jobId, step, tree, gates } = later;
  // The compiler reports an invalid condition.
  if (tree === undefined) return [];

  const path = under(definition.path, jobId, ...(step?.origin ?? []), "if");
  const written = sourceOf((step ?? definition.jobs[jobId])?.if);
  const subject = step ? "step" : "job";

  // The steps of a job that runs after a rejection are as clear as the job's condition.
  const unclear = gates.find(
    (gate) => (gate.context === "needs") !== !!step && isUnclear(gate, later, tree, definition),
  );
  if (unclear !== undefined) {
    const message = `this condition is true whether ${describe(unclear)} is approved or rejected, so the ${subject} could be either work that needs the approval, or cleanup`;
    return [invalid(path, message, bothReadings(written, unclear, later, definition))];
  }

  const unanswered = findUnanswered(later);
  if (unanswered === undefined) return [];

  const message = `this condition is false if ${describe(unanswered)} is rejected, but can be true if the gate has no answer, for example because the run is stopped`;
  const advice = `To require the approval, write if: ${requiring(written, approvalCheck(unanswered, later, definition))}`;
  return [invalid(path, message, advice)];
}

/** Whether a condition can be true after either answer, and neither names the rejection nor is plain cleanup. */
function isUnclear(gate: Gate, { jobId }: LaterCondition, tree: Expr, definition: Definition): boolean {
  const ignoresAnswer = [false, true].some(
    (hasOtherFailure) =>
      canRunAfter(gate, "success", tree, hasOtherFailure) && canRunAfter(gate, "failure", tree, hasOtherFailure),
  );
  if (!ignoresAnswer || namesRejection(tree, gate)) return false;

  // After a failure, guarded work needs a status function too. Only a bare `always()` then identifies cleanup, and
  // only if the gate never asks otherwise.
  if (canAsk(gate, true)) return canAsk(gate, false) || truthIn({ status: {} }, tree) !== true;
  return followsOptionalJob(gate, jobId, definition) || !isAlways(tree, gate);
}

/** Whether a condition contains `RESULT == 'failure'` for the gate. */
function namesRejection(tree: Expr, gate: Gate): boolean {
  const operands = childrenOf(tree);
  if (!(tree instanceof Binary)) return operands.some((operand) => namesRejection(operand, gate));

  const isRejection = tree.operator.lexeme === "==" && operands.some((operand) => literalText(operand) === "failure");
  return isRejection && readsResult(tree, (name) => name === gate.name.toLowerCase(), gate);
}

const readsResult = (tree: Expr, isWanted: (name: string) => boolean, gate: Gate): boolean =>
  usageOf(tree).paths.some(
    ([context, name = "", field]) => isContextOf(gate, context) && isResultField(field) && isWanted(name),
  );

/** Whether a condition is `always()`, apart from requirements that the gate does not affect. */
function isAlways(tree: Expr, gate: Gate): boolean {
  const [approved, rejected] = (["success", "failure"] as const).map((result) =>
    situationOf(gate, { result, hasOtherFailure: false }),
  );
  return requirementsOf(tree).every((requirement) => {
    if (callsStatusFunction(requirement)) return truthIn({ status: {} }, requirement) === true;
    if (readsResult(requirement, gate.guards, gate)) return false;
    return approved && rejected && truthIn(approved, requirement) === truthIn(rejected, requirement);
  });
}

/** Whether a job is the first work after a gate, and could use `always()` only to get past a job that is skipped. */
function followsOptionalJob(gate: Gate, jobId: string, { plans }: Definition): boolean {
  const gateJob = plans.get(gate.name);
  if (gate.context === "steps" || gateJob === undefined || !questionsOf(gateJob).endsWithQuestion) return false;

  const earlier = plans.get(jobId)?.ancestors.flatMap((id) => plans.get(id) ?? []) ?? [];
  const isFirst = !earlier.some(({ ancestors }) => ancestors.includes(gate.name));
  return isFirst && canAsk(gate, false) && earlier.some((job) => job.if !== undefined);
}

const describe = ({ context, name }: Gate): string =>
  context === "steps" ? `the gate "${name}"` : `the gate in job "${name}"`;

const resultOf = ({ context, name }: Gate): string =>
  context === "steps" ? `steps.${name}.outcome` : `needs.${name}.result`;

function bothReadings(written: string, gate: Gate, later: LaterCondition, definition: Definition): string {
  const check = approvalCheck({ ...gate, isDirect: true }, later, definition);
  const guarded = gate.hidesAnswer ? "move the gate to this job" : `write if: ${requiring(written, check)}`;
  const cleanup = written.replace(statusCall, (call) => `(${call} || ${resultOf(gate)} == 'failure')`);
  const first = gate.isDirect ? "" : `Add ${gate.name} to needs. `;
  return `${first}To require the approval, ${guarded}. To run after a rejection too, write if: ${cleanup}`;
}

const statusCall = /(?:!\s*)?\b(?:always|failure|cancelled|success)\(\s*\)/i;

/** A gate with a condition may be skipped on purpose, so later work cannot require its success. */
function approvalCheck(gate: Gate, { jobId, step }: LaterCondition, { jobs }: Definition): string {
  const own = gate.context === "steps" ? jobs[jobId]?.steps?.find(({ name }) => name === gate.name) : jobs[gate.name];
  const isRequired = own?.if === undefined || canAsk(gate, true);
  if (gate.isDirect && isRequired) return `${resultOf(gate)} == 'success'`;

  // A rollback cannot exclude every failure, but it can require the work that the gate guards.
  if (/(?<!!\s*)\bfailure\(/i.test(sourceOf((step ?? jobs[jobId])?.if))) {
    const job = jobs[jobId];
    const names = gate.context === "steps" ? job?.steps?.map(({ name }) => name) : job?.needs;
    const guarded = names?.find((name) => gate.guards(name.toLowerCase()));
    return guarded ? `${resultOf({ ...gate, name: guarded })} != 'skipped'` : `${resultOf(gate)} == 'success'`;
  }

  // The status functions of a step describe only its own job.
  return step && gate.context === "needs" ? "run.reason == ''" : "!failure() && !cancelled()";
}

const sourceOf = (condition: unknown): string =>
  String(condition)
    .replace(/\s+/g, " ")
    .trim()
    .replace(/^\$\{\{ ?| ?\}\}$/g, "");

function requiring(written: string, check: string): string {
  const isEnclosed = /^\((?:[^()]|\([^()]*\))*\)$/.test(written);
  const terms = written.includes("||") && !isEnclosed ? [`(${written})`] : written.split(" && ");
  const condition = [...terms, ...check.split(" && ").filter((term) => !terms.includes(term))].join(" && ");
  // In YAML, a leading ! starts a tag, and a leading quote starts a string.
  return /^[!']/.test(condition) ? `\${{ ${condition} }}` : condition;
}
