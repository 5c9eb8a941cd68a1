/**
 * Finds out whether a Retry or a kept result could switch off a gate. A *switch* is a value that decides whether the
 * gate asks, or whether later work runs without its approval.
 */

import type { Expr } from "@actions/expressions";
import { Binary } from "@actions/expressions/ast";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { propertiesOf } from "#util/json.ts";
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
import type { Templates } from "../plan.ts";
import { templatesIn } from "../templates/collect-templates.ts";
import type { TemplateSnapshot } from "../templates/snapshot.ts";
import { checkCost, findUnanswered, hasStatusFunction, laterConditions, maxCheckCost } from "./later-conditions.ts";

export interface GateSwitches {
  /** Whether an input reaches a switch. Any input can reach the outputs of a step or a job. */
  usesInput(name: string): boolean;
  /**
   * Whether a switch can depend on the attempt number, on a Stop or a replacement, or on the answer to a gate that
   * anyone may open.
   */
  readonly canChangeWithoutInputs: boolean;
}

/** Analyzes the gates with approvers. @param root the run's Workflow, or its inline jobs */
export function gateSwitches(root: WorkflowSpec, snapshot: TemplateSnapshot): GateSwitches {
  const workflows = gatedWorkflows(root, templatesIn(snapshot), hasApprovers);
  const allSpecs = [root, ...[...snapshot.workflows, ...snapshot.actions].map(({ spec }) => spec)];

  function canChange({ spec, gatedIds, sources }: GatedWorkflow): boolean {
    const usesAnyInput = sources.some(canContainAnyInput);
    return (
      (usesAnyInput ? referencesIn(allSpecs) : sources).some(canContainAttempt) ||
      (usesAnyInput && objectsIn(allSpecs).some(isUnrestrictedInputGate)) ||
      isPassedByStop(gatedIds, spec)
    );
  }

  return {
    usesInput: (name) => usesInput(workflows.get(root), name),
    canChangeWithoutInputs: workflows.values().some((workflow) => workflow !== undefined && canChange(workflow)),
  };
}

/**
 * Returns the jobs whose results can decide whether a gate asks, each with a later job that has such a switch. Gates
 * without approvers count too.
 */
export function gateDeciders(root: WorkflowSpec, templates: Templates): ReadonlyMap<string, string> {
  const workflow = gatedWorkflows(root, templates, ({ suspend }) => suspend !== undefined).get(root);
  if (workflow === undefined) return new Map();

  const { graph } = buildGraph(plainJobs(root), "");
  const nodes = objectsIn(root);

  /** Only a reference to a dependency is precise. A step can compute its outputs from the work of any earlier job. */
  function jobsBehind(source: string, reader: string): readonly string[] {
    const [context = "", name] = source.split(".");
    const need = ["needs", "jobs"].includes(context) && graph.order.find((each) => each.toLowerCase() === name);
    const earlier = ancestorsOf(reader, graph);
    if (need) return [need, ...ancestorsOf(need, graph)].filter((id) => earlier.includes(id));
    return canContainAnyInput(source) ? earlier : [];
  }

  const deciders = new Map<string, string>();
  for (const { job, references } of workflow.switches) {
    const ids = sourcesOf(references, nodes, referencesIn).flatMap((source) => jobsBehind(source, job));
    for (const id of ids) if (!deciders.has(id)) deciders.set(id, job);
  }

  return deciders;
}

type IsGate = (step: Pick<StepSpec, "suspend">) => boolean;

/** What the switches in one job read. */
interface JobSwitches {
  readonly job: string;
  readonly references: readonly string[];
}

interface GatedWorkflow {
  readonly spec: WorkflowSpec;
  /** The jobs that contain a gate, at any depth. */
  readonly gatedIds: ReadonlySet<string>;
  readonly switches: readonly JobSwitches[];
  /** What all switches read, after variables and matrix values have been traced. */
  readonly sources: readonly string[];
}

/** Analyzes a Workflow and the Workflows that it calls. An entry is undefined if it has no gate, at any depth. */
function gatedWorkflows(
  root: WorkflowSpec,
  templates: Templates,
  isGate: IsGate,
): Map<WorkflowSpec, GatedWorkflow | undefined> {
  const workflows = new Map<WorkflowSpec, GatedWorkflow | undefined>();

  function calledBy({ uses }: JobSpec): GatedWorkflow | undefined {
    const called = uses === undefined ? undefined : templates.workflow(uses);
    return called && analyze(called);
  }

  function analyze(spec: WorkflowSpec): GatedWorkflow | undefined {
    if (workflows.has(spec)) return workflows.get(spec);

    workflows.set(spec, undefined);
    const gated = Object.entries(spec.jobs).filter(([, job]) => job.steps?.some(isGate) || calledBy(job));
    if (gated.length === 0) return undefined;

    const gatedIds = new Set(gated.map(([id]) => id));
    const switches = [
      ...gated.map(([id, job]) => ({ job: id, references: switchesInJob(job, calledBy(job), isGate) })),
      ...switchesAround(gatedIds, spec),
    ];
    const allReferences = switches.flatMap(({ references }) => references);
    const workflow = { spec, gatedIds, switches, sources: sourcesOf(allReferences, objectsIn(spec), referencesIn) };
    workflows.set(spec, workflow);
    return workflow;
  }

  analyze(root);
  return workflows;
}

const usesInput = (workflow: GatedWorkflow | undefined, name: string): boolean =>
  workflow?.sources.some((source) => canContainAnyInput(source) || source === `inputs.${name.toLowerCase()}`) ?? false;

const hasApprovers: IsGate = ({ suspend }) => suspend?.approvers !== undefined;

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

/**
 * Whether a Stop or a replacement in the next attempt could start the work that a rejection has prevented. This reads
 * stored data: only a run that started before 0.7.0 can have such a condition.
 */
function isPassedByStop(gated: ReadonlySet<string>, spec: WorkflowSpec): boolean {
  const jobs = plainJobs(spec);
  return checkCost(jobs, gated) > maxCheckCost || laterConditions(jobs, gated, hasApprovers).some(findUnanswered);
}

function switchesInJob(job: JobSpec, called: GatedWorkflow | undefined, isGate: IsGate): string[] {
  const { steps = [] } = job;
  const own = [job, ...steps.filter(isGate)];
  const laterSteps = steps.slice(steps.findIndex(isGate) + 1);
  const passed = valuesOf(job.with, (name) => usesInput(called, name));
  return [
    ...own.flatMap(ownCondition),
    ...own.flatMap((each) => referencesOf(parseCondition(each["continue-on-error"]))),
    ...referencesIn(job.strategy?.matrix),
    ...referencesIn(passed),
    ...passed.flatMap(artifactOwner),
    ...laterSteps.filter(hasStatusFunction).flatMap(laterCondition),
  ];
}

/** Returns `jobs.build` for an artifact that is passed as `{from: jobs.build.artifacts.diff}`. */
function artifactOwner(value: unknown): string[] {
  const { from } = propertiesOf(value);
  return typeof from === "string" ? [from.toLowerCase().split(".", 2).join(".")] : [];
}

/**
 * A gate is skipped together with an earlier job, and another branch of the graph can then do the work unasked. Some
 * later jobs can also run although a gate has not opened.
 */
function switchesAround(gated: ReadonlySet<string>, spec: WorkflowSpec): JobSwitches[] {
  const { graph } = buildGraph(plainJobs(spec), "");
  const earlier = new Set([...gated].flatMap((id) => ancestorsOf(id, graph)));
  const later = Object.entries(spec.jobs).filter(([id, job]) =>
    ancestorsOf(id, graph).some(
      (other) => gated.has(other) && (hasStatusFunction(job) || spec.jobs[other]?.["continue-on-error"]),
    ),
  );
  return [
    ...later.map(([id, job]) => ({ job: id, references: [job, ...(job.steps ?? [])].flatMap(laterCondition) })),
    ...[...earlier].map((id) => ({ job: id, references: ownCondition(spec.jobs[id] ?? {}) })),
  ];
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
