/**
 * Finds out whether a Retry could switch off a gate with approvers. A *switch* is a value that decides whether the gate
 * asks, or whether later work runs without its approval.
 */

import type { Expr } from "@actions/expressions";
import { Binary } from "@actions/expressions/ast";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { ancestorsOf, buildGraph } from "../compile/graph.ts";
import {
  canBecomeTrue,
  literalText,
  parseCondition,
  parseTemplate,
  requirementsOf,
  type Situation,
  searchedResult,
} from "../expressions/partial.ts";
import { childrenOf, constantPath } from "../expressions/usage.ts";
import { objectsIn, sourcesOf, valuesOf } from "../inputs/input-flow.ts";
import { plainJobs } from "../plain/jobs.ts";
import type { Snapshot } from "../templates/snapshot.ts";
import { gatesPassedByStop, hasStatusFunction, isTooLargeToCheck } from "../warnings/stopped-gates.ts";

export interface GateSwitches {
  /** Whether an input reaches a switch. Any input can reach the outputs of a step or a job. */
  usesInput(name: string): boolean;
  /**
   * Whether a switch can depend on the attempt number, on a Stop or a replacement, or on the answer to a gate that
   * anyone may open.
   */
  readonly canChangeWithoutInputs: boolean;
}

/** @param root the run's Workflow, or its inline jobs */
export function gateSwitches(root: WorkflowSpec, snapshot: Snapshot): GateSwitches {
  /** An entry is undefined if the Workflow has no gate with approvers, at any depth. */
  const cache = new Map<WorkflowSpec, GateSwitches | undefined>();
  const allSpecs = [root, ...[...snapshot.workflows, ...snapshot.actions].map(({ spec }) => spec)];

  function calledBy({ uses }: JobSpec): GateSwitches | undefined {
    const called = snapshot.workflows.find(({ name }) => name === uses);
    return called && analyze(called.spec);
  }

  function analyze(spec: WorkflowSpec): GateSwitches | undefined {
    if (cache.has(spec)) return cache.get(spec);
    cache.set(spec, undefined);
    const gated = Object.entries(spec.jobs).filter(([, job]) => job.steps?.some(hasApprovers) || calledBy(job));
    if (gated.length === 0) return undefined;
    const gatedIds = new Set(gated.map(([id]) => id));
    const switches = [
      ...gated.flatMap(([, job]) => switchesInJob(job, calledBy(job))),
      ...switchesAround(gatedIds, spec, spec !== root),
    ];
    const sources = sourcesOf(switches, objectsIn(spec), referencesIn);
    const usesAnyInput = sources.some(canContainAnyInput);
    const result = {
      usesInput: (name: string) => usesAnyInput || sources.includes(`inputs.${name.toLowerCase()}`),
      canChangeWithoutInputs:
        (usesAnyInput ? referencesIn(allSpecs) : sources).some(canContainAttempt) ||
        (usesAnyInput && objectsIn(allSpecs).some(isUnrestrictedInputGate)) ||
        isPassedByStop(gatedIds, spec) ||
        gated.some(([, job]) => calledBy(job)?.canChangeWithoutInputs),
    };
    cache.set(spec, result);
    return result;
  }

  return analyze(root) ?? { usesInput: () => false, canChangeWithoutInputs: false };
}

const hasApprovers = ({ suspend }: Pick<StepSpec, "suspend">): boolean => suspend?.approvers !== undefined;

const isUnrestrictedInputGate = (step: StepSpec): boolean => step.suspend?.outputs !== undefined && !hasApprovers(step);

const canContainAttempt = (reference: string): boolean =>
  ["run", "run.attempt", "job", "job.attempt", "github", "github.run_attempt"].includes(reference);

/** A step can compute its outputs and its result from any input. */
function canContainAnyInput(reference: string): boolean {
  const [context = "", name] = reference.split(".");
  if (name === undefined || ["run.reason", "run.message", "job.status"].includes(reference)) return true;
  return !["inputs", "run", "job", "secrets"].includes(context);
}

/** Returns what the expressions in a value read, such as `inputs.ref`. */
function referencesIn(value: unknown, key = ""): string[] {
  if (typeof value !== "string")
    return Object.entries(value ?? {}).flatMap(([name, child]) => referencesIn(child, name));
  const isCondition = key === "if" || key === "continue-on-error";
  return (isCondition ? [parseCondition(value)] : parseTemplate(value)).flatMap((tree) => referencesOf(tree));
}

/** A computed member leaves only the context. An invalid expression counts as reading every input and the attempt. */
function referencesOf(tree: Expr | undefined, isIgnored?: (tree: Expr) => boolean): string[] {
  if (tree === undefined) return ["inputs", "run"];
  if (isIgnored?.(tree)) return [];
  const path = constantPath(tree);
  return path ? [path.slice(0, 2).join(".")] : childrenOf(tree).flatMap((each) => referencesOf(each, isIgnored));
}

/** Whether a Stop or a replacement in the next attempt could start the work that a rejection has prevented. */
function isPassedByStop(gated: ReadonlySet<string>, spec: WorkflowSpec): boolean {
  const jobs = plainJobs(spec);
  return isTooLargeToCheck(jobs, gated) || !gatesPassedByStop(jobs, gated, hasApprovers).next().done;
}

function switchesInJob(job: JobSpec, called: GateSwitches | undefined): string[] {
  const { steps = [] } = job;
  const own = [job, ...steps.filter(hasApprovers)];
  const laterSteps = steps.slice(steps.findIndex(hasApprovers) + 1);
  return [
    ...own.flatMap(ownCondition),
    ...own.flatMap((each) => referencesOf(parseCondition(each["continue-on-error"]))),
    ...referencesIn(job.strategy?.matrix),
    ...referencesIn(valuesOf(job.with, (name) => called?.usesInput(name) === true)),
    ...laterSteps.filter(hasStatusFunction).flatMap(laterCondition),
  ];
}

/**
 * Some later jobs can run although a gate has not opened. The condition of an earlier job can then skip the gate alone.
 */
function switchesAround(gated: ReadonlySet<string>, spec: WorkflowSpec, isCalled: boolean): string[] {
  const { graph } = buildGraph(plainJobs(spec), "");
  const switches: string[] = [];
  // A called run succeeds if its gate is skipped, and its caller then continues.
  const bypassed = new Set<string>(isCalled ? gated : []);
  for (const [id, job] of Object.entries(spec.jobs)) {
    const gates = ancestorsOf(id, graph).filter(
      (other) => gated.has(other) && (hasStatusFunction(job) || spec.jobs[other]?.["continue-on-error"]),
    );
    if (gates.length > 0) switches.push(...[job, ...(job.steps ?? [])].flatMap(laterCondition));
    for (const gate of gates) bypassed.add(gate);
  }
  const earlier = new Set([...bypassed].flatMap((id) => ancestorsOf(id, graph)));
  return [...switches, ...[...earlier].flatMap((id) => ownCondition(spec.jobs[id] ?? {}))];
}

type Conditional = Pick<JobSpec, "if">;

const afterSuccess: Situation = { status: { success: true, failure: false, cancelled: false } };
const afterFailure: Situation = { status: { success: false, failure: true, cancelled: false } };

/** A gate that asks only after a failure depends on what the earlier steps compute. */
function ownCondition(conditional: Conditional): string[] {
  const tree = parseCondition(conditional.if);
  const needsFailure = tree !== undefined && canBecomeTrue(tree, afterSuccess, afterFailure);
  return [...referencesOf(tree), ...(needsFailure ? ["steps"] : [])];
}

/**
 * Later work usually requires a result in order to respect the gate, or to report a failure. That opens no other way
 * in.
 */
function laterCondition(conditional: Conditional): string[] {
  const tree = parseCondition(conditional.if);
  if (tree === undefined) return referencesOf(tree);
  return requirementsOf(tree)
    .filter((requirement) => !isResultCheck(requirement))
    .flatMap((requirement) => referencesOf(requirement, actsAsStatusFunction));
}

const actsAsStatusFunction = (tree: Expr): boolean =>
  ["failure", "cancelled"].includes(searchedResult(tree) ?? "") ||
  ["job.status", "run.reason"].includes(constantPath(tree)?.join(".") ?? "");

function isResultCheck(tree: Expr): boolean {
  if (!(tree instanceof Binary) || tree.operator.lexeme !== "==") return false;
  const sides = [tree.left, tree.right];
  return sides.some(isResult) && sides.some((side) => ["success", "failure"].includes(literalText(side) ?? ""));
}

function isResult(tree: Expr): boolean {
  const [context = "", , field = ""] = constantPath(tree) ?? [];
  return ["needs", "jobs", "steps"].includes(context) && ["result", "outcome", "conclusion"].includes(field);
}
