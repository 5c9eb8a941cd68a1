/** Finds the work that a Retry asks for, before any rule adds other jobs. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { jsonEqual } from "#util/json.ts";
import { matrixUsesInputs, usesInputs, usesStrategy } from "../inputs/input-use.ts";
import { instancesOf } from "../matrix/matrix.ts";
import { fetchOf, type JobPlan, type RunValues, stepsOf, type WorkflowPlan } from "../plan.ts";
import { matchesNode, type Node, type NodeFieldSelector } from "../runs/node-field-selector.ts";
import { stepKind } from "../steps/kinds.ts";
import { headValues, memberOf } from "../values/values.ts";
import { hasWorkLeft, instanceKeys, type Rerun, type RerunInstance } from "./job-work.ts";
import { isNoLongerExcluded, isNowExcluded } from "./retry-conditions.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

export interface RetryChoice {
  readonly selector?: NodeFieldSelector;
  /** Whether the selector also matches successful jobs. */
  readonly restartSuccessful: boolean;
  /** The names of the inputs that get a different value. */
  readonly changed: ReadonlySet<string>;
  /** The jobs whose matrix is written differently than in the last attempt. */
  readonly editedMatrices?: ReadonlySet<string>;
  /** The values that expressions see in the new attempt. */
  readonly values: RunValues;
}

/** The work is absent if the job is kept. The error says that its matrix has no values with the new inputs. */
export interface RequestedWork {
  readonly work?: Rerun | undefined;
  readonly error?: string;
}

/**
 * A matrix instance is identified by its values. If only the matrix of a job uses a changed input, the instances that
 * remain in the matrix are kept.
 */
export function requestedWork(plan: WorkflowPlan, job: JobPlan, jobs: Jobs, choice: RetryChoice): RequestedWork {
  const work = chosenOf(plan, job, jobs, choice);
  if (typeof work === "object" && "error" in work) return work;
  // An excluded matrix is skipped as a whole. It would succeed if only its failed instances were skipped.
  return { work: work && (isNowExcluded(job, jobs, choice.values) ? "all" : work) };
}

function chosenOf(
  plan: WorkflowPlan,
  job: JobPlan,
  jobs: Jobs,
  choice: RetryChoice,
): Rerun | { readonly error: string } | undefined {
  if (usesInputs(plan, job, choice.changed)) return "all";
  // Even `restartSuccessful` keeps the commit.
  if (fetchOf(job) !== undefined && !hasWorkLeft(memberOf(jobs, job.id))) return undefined;

  const hasOther = matrixUsesInputs(job, choice.changed) || choice.editedMatrices?.has(job.id) === true;
  const keys = instanceKeys(jobs, job.id);
  if (keys.length === 0) {
    return hasOther || isChosen(job, job.id, jobs, choice) ? "all" : undefined;
  }

  const shouldRerun = (key: string) => isChosen(job, key, jobs, choice);
  const matrixOf = (key: string): RerunInstance["values"] => ({
    ...(memberOf(jobs, key)?.matrix as object | undefined),
  });
  if (job.strategy === undefined || !hasOther) {
    const placed = keys.map((key) => ({ values: matrixOf(key), from: key, runs: shouldRerun(key) }));
    return placed.some(({ runs }) => runs) ? placed : undefined;
  }

  const evaluated = instancesOf(job.id, job.strategy.matrix, headValues(job, jobs, choice.values));
  if (!evaluated.ok) {
    const fieldPath = ["strategy", "matrix", ...evaluated.path].join(".");
    return { error: `${fieldPath} of job "${job.id}": ${evaluated.message}; ${evaluated.advice}` };
  }

  if (evaluated.instances.length === 0) return "all";

  const remaining = new Set(keys);
  const seesOtherTotal = evaluated.instances.length !== keys.length && usesStrategy(job, ["job-total", "max-parallel"]);
  const seesIndex = usesStrategy(job, ["job-index"]);
  const placed = evaluated.instances.map(({ key: to, values }): RerunInstance => {
    const from = [...remaining].find((key) => jsonEqual(matrixOf(key), values));
    if (from === undefined) return { values, runs: true };

    remaining.delete(from);
    return { values, from, runs: shouldRerun(from) || seesOtherTotal || (seesIndex && from !== to) };
  });
  const isSame = remaining.size === 0 && placed.every(({ from, runs }, index) => from === keys[index] && !runs);
  return isSame ? undefined : placed;
}

/** Returns a job or an instance as a selector sees it. An instance also matches the name of its matrix. */
export function jobNode(job: JobPlan, id: string, status: JobStatus | undefined, selector: NodeFieldSelector): Node {
  const namesMatrix = selector.some(({ field, value }) => ["name", "displayName"].includes(field) && value === job.id);
  const name = namesMatrix ? job.id : id;
  return { name, job: job.id, step: "", displayName: name, phase: status?.phase ?? "Waiting", type: "Job" };
}

function isChosen(job: JobPlan, id: string, jobs: Jobs, choice: RetryChoice): boolean {
  const { selector, restartSuccessful } = choice;
  const status = memberOf(jobs, id);
  // A job that was skipped only because a condition excluded one of its dependencies has nothing left to do.
  const isOpen =
    status?.reason === "NeedsNotSucceeded"
      ? job.ancestors.some((ancestor) => hasWorkLeft(memberOf(jobs, ancestor)))
      : hasWorkLeft(status) || isNoLongerExcluded(job, jobs, choice.values);
  if (selector === undefined) return isOpen;

  const base = jobNode(job, id, status, selector);
  const nodes = [
    base,
    ...stepsOf(job).map(({ name, index, work }) => {
      const type = stepKind(work).node;
      const stepPhase = status?.steps?.[index]?.phase ?? "Waiting";
      return { ...base, name: `${id}/${name}`, step: name, displayName: name, phase: stepPhase, type };
    }),
  ];
  return (isOpen || restartSuccessful) && nodes.some((node) => matchesNode(selector, node));
}
