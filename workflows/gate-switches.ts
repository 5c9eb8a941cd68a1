/**
 * Finds out whether a Retry could switch off a gate with approvers. A *switch* is a value that decides whether the gate asks, or
 * whether later work runs without its approval.
 */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { splitTemplate } from "./expressions/template.ts";
import { ancestorsOf, buildGraph } from "./graph.ts";
import { all, inputsReadBy, objectsIn, valuesOf } from "./input-flow.ts";
import { plainJobs } from "./plain/jobs.ts";
import type { Snapshot } from "./snapshot.ts";

export interface GateSwitches {
  /** Whether an input reaches a switch. Any input can reach the outputs of a step or a job. */
  usesInput(name: string): boolean;
  /** Whether a switch can depend on the attempt number, on a Stop, or on the answer to a gate that anyone may open. */
  readonly canChangeWithoutInputs: boolean;
}

/** @param root the run's Workflow, or its inline jobs */
export function gateSwitches(root: WorkflowSpec, snapshot: Snapshot): GateSwitches {
  /** An entry is undefined if the Workflow has no gate with approvers, at any depth. */
  const known = new Map<WorkflowSpec, GateSwitches | undefined>();
  const everything = [root, snapshot.workflows, snapshot.actions];

  function calledBy({ uses }: JobSpec): GateSwitches | undefined {
    const called = snapshot.workflows.find(({ name }) => name === uses);
    return called && analyze(called.spec);
  }

  function analyze(spec: WorkflowSpec): GateSwitches | undefined {
    if (known.has(spec)) return known.get(spec);
    known.set(spec, undefined);
    const gated = Object.entries(spec.jobs).filter(([, job]) => job.steps?.some(hasApprovers) || calledBy(job));
    if (gated.length === 0) return undefined;
    const switches = [
      ...gated.flatMap(([, job]) => switchesInJob(job, calledBy(job))),
      ...switchesAround(new Set(gated.map(([id]) => id)), spec, spec !== root),
    ];
    const inputs = new Set(inputsReadBy(switches, objectsIn(spec)));
    const result = {
      usesInput: (name: string) => inputs.has(all) || inputs.has(name.toLowerCase()),
      canChangeWithoutInputs:
        mentionsAttempt(inputs.has(all) ? everything : withVariables(switches, spec)) ||
        (inputs.has(all) && objectsIn(everything).some(isOpenQuestion)) ||
        gated.some(([id]) => isPassedByStop(id, spec)) ||
        gated.some(([, job]) => calledBy(job)?.canChangeWithoutInputs),
    };
    known.set(spec, result);
    return result;
  }

  return analyze(root) ?? { usesInput: () => false, canChangeWithoutInputs: false };
}

const hasApprovers = ({ suspend }: StepSpec): boolean => suspend?.approvers !== undefined;

const isOpenQuestion = (step: StepSpec): boolean => step.suspend?.outputs !== undefined && !hasApprovers(step);

const mentionsAttempt = (value: unknown): boolean =>
  /\b(run|job)\s*(\.\s*(attempt|\*)|\[)|json\(\s*(run|job)\s*\)/i.test(expressionsIn(value).join("\n"));

/** Leaves out the text around expressions, such as `job["id"]` in a Python script. */
function expressionsIn(value: unknown, key = ""): string[] {
  if (typeof value !== "string")
    return Object.entries(value ?? {}).flatMap(([name, each]) => expressionsIn(each, name));
  const split = splitTemplate(value);
  const isCondition = key === "if" || key === "continue-on-error";
  return split.ok && !isCondition ? split.spans.map(({ source }) => source) : [value];
}

/** Whether later work respects a rejection, but runs as cleanup if a Stop cancels the gate in the next attempt. */
function isPassedByStop(gate: string, spec: WorkflowSpec): boolean {
  const { graph } = buildGraph(plainJobs(spec), "");
  const { steps = [] } = spec.jobs[gate] ?? {};
  const laterJobs = Object.entries(spec.jobs).filter(([id]) => ancestorsOf(id, graph).includes(gate));
  const later = [...steps.slice(steps.findIndex(hasApprovers) + 1), ...laterJobs.map(([, job]) => job)];
  return later.filter(hasStatusFunction).some((each) => {
    const text = asTemplate(each).replace(/\s/g, "").toLowerCase();
    const excludesFailure = /!\(?failure\(\)|!='failure'|!contains\([^)]*'failure'/.test(text);
    const excludesStop =
      /!cancelled\(\)|!='cancelled'|!contains\([^)]*'cancelled'|!\(failure\(\)\|\|cancelled\(\)/.test(text);
    const needsApproval = !text.includes("||") && text.includes(`needs.${gate.toLowerCase()}.result=='success'`);
    return excludesFailure && !excludesStop && !needsApproval;
  });
}

const withVariables = (switches: unknown, spec: WorkflowSpec): unknown =>
  /\benv\b/i.test(JSON.stringify(switches)) ? [switches, objectsIn(spec).map(({ env }) => env)] : switches;

function switchesInJob(job: JobSpec, called: GateSwitches | undefined): unknown[] {
  const { steps = [] } = job;
  const laterSteps = steps.slice(steps.findIndex(hasApprovers) + 1);
  return [
    ...[job, ...steps.filter(hasApprovers)].flatMap((each) => [ownCondition(each), each["continue-on-error"]]),
    job.strategy?.matrix,
    ...valuesOf(job.with, (name) => called?.usesInput(name) === true),
    ...laterSteps.filter(hasStatusFunction).map(laterCondition),
  ];
}

/** Some later jobs can run although a gate has not opened. The condition of an earlier job can then skip the gate alone. */
function switchesAround(gated: ReadonlySet<string>, spec: WorkflowSpec, isCalled: boolean): unknown[] {
  const { graph } = buildGraph(plainJobs(spec), "");
  const switches: unknown[] = [];
  // A called run succeeds if its gate is skipped, and its caller then continues.
  const bypassed = new Set<string>(isCalled ? gated : []);
  for (const [id, job] of Object.entries(spec.jobs)) {
    const gates = ancestorsOf(id, graph).filter(
      (other) => gated.has(other) && (hasStatusFunction(job) || spec.jobs[other]?.["continue-on-error"]),
    );
    if (gates.length > 0) switches.push(...[job, ...(job.steps ?? [])].map(laterCondition));
    for (const gate of gates) bypassed.add(gate);
  }
  const earlier = new Set([...bypassed].flatMap((id) => ancestorsOf(id, graph)));
  return [...switches, ...[...earlier].map((id) => ownCondition(spec.jobs[id] ?? {}))];
}

type Conditional = Pick<JobSpec, "if">;

const hasStatusFunction = (each: Conditional): boolean =>
  /\b(success|failure|cancelled|always)\s*\(/i.test(`${each.if}`);

const asTemplate = ({ if: condition = true }: Conditional): string =>
  `${condition}`.includes("${{") ? `${condition}` : `\${{ ${condition} }}`;

/** A gate that asks only after a failure depends on what the earlier steps compute. */
const ownCondition = (each: Conditional): string =>
  asTemplate(each).replace(/(?<!!)\bfailure\s*\(\s*\)|!\s*success\s*\(\s*\)/gi, "steps");

/** Later work usually checks results in order to respect the gate, or to report a failure. Only `||` offers another way in. */
function laterCondition(each: Conditional): string {
  // A check of all results is equivalent to a status function.
  const text = asTemplate(each).replace(/\bcontains\(\s*needs\.\*\.result\s*,\s*'(failure|cancelled)'\s*\)/gi, "true");
  return text.includes("||")
    ? text
    : text.replace(/\b(needs|jobs|steps)\.[\w-]+\.(result|outcome|conclusion)\s*==\s*'(success|failure)'/gi, "true");
}
