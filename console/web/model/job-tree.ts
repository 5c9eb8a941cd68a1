/**
 * The jobs of a WorkflowRun as a tree: a matrix contains its instances, and a job that calls a Workflow contains that
 * Workflow's jobs.
 */

import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { deadlineOf, type JobTimes } from "#api/workflows/job-times.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import { shownJobs } from "#api/workflows/shown-jobs.ts";
import type { PlannedJob } from "#console/protocol.ts";
import { matrixValues } from "#sdk/workflows/failures.ts";
import { type UsedRuns, usedBy } from "#sdk/workflows/used-runs.ts";
import { parseDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import { phaseStyleOf } from "./phases.ts";
import { type DisplayStep, displaySteps, stepsOfRuns } from "./steps.ts";
import { fillTitle, valueText } from "./titles.ts";

/** What the page knows about a WorkflowRun in addition to the object. */
export interface RunFamily {
  /** The WorkflowRuns that its jobs and their jobs have called, in any attempt. */
  readonly called: UsedRuns;
  /** The Runs of the job whose earlier attempt is shown, or undefined while they are loading. */
  readonly stepRuns: readonly Run[] | undefined;
  /** The definitions of the jobs, by {@link planKey}. */
  readonly plans: ReadonlyMap<string, readonly PlannedJob[]>;
  readonly inputs: Readonly<Record<string, unknown>>;
}

export const planKey = ({ spec }: WorkflowRun): string => spec.workflowRef?.name ?? "";

export interface JobNode {
  /** The key in `status.jobs` of the owner. */
  readonly id: string;
  /** The ID after the IDs of the calling jobs, for example `prod/migrate`. */
  readonly path: string;
  readonly owner: WorkflowRun;
  readonly kind: "steps" | "matrix" | "workflow";
  /** The name in a list. For a matrix instance, this consists of its values, unless the job's name uses them. */
  readonly title: string;
  /** The name that identifies the job in the whole run. */
  readonly label: string;
  /** The attempt that is shown, for each job in the path. */
  readonly attempts: readonly number[];
  /** Whether this job or a calling job is shown in an attempt other than its latest. */
  readonly isEarlier: boolean;
  /** The status of the attempt that is shown. */
  readonly status: JobStatus;
  readonly latest: JobStatus;
  /** Undefined if the definition of the job is not known. */
  readonly needs: readonly string[] | undefined;
  /** The names of the outputs that the job declares. */
  readonly outputs: readonly string[];
  /** When the job, its run or a calling run times out, in milliseconds since the epoch. Infinite without a timeout. */
  readonly timesOutAt: number;
  readonly steps: readonly DisplayStep[];
  /** The WorkflowRun that the job calls. */
  readonly called: WorkflowRun | undefined;
  readonly children: readonly JobNode[];
}

/** The attempts to show instead of the latest ones, by the paths of their jobs. */
export type Pins = ReadonlyMap<string, number>;

interface Scope {
  readonly owner: WorkflowRun;
  readonly family: RunFamily;
  readonly pins: Pins;
  readonly caller?: Pick<JobNode, "path" | "label" | "attempts" | "isEarlier" | "timesOutAt">;
  /**
   * When the calling job's attempt ended, if it is an earlier attempt. A Retry may have continued the called run since.
   */
  readonly until?: string | undefined;
}

export const jobTree = (run: WorkflowRun, family: RunFamily, pins: Pins = new Map()): JobNode[] =>
  jobsIn({ owner: run, family, pins });

/** Returns all nodes, each before its children. */
export const flatten = (nodes: readonly JobNode[]): JobNode[] =>
  nodes.flatMap((node) => [node, ...flatten(node.children)]);

function jobsIn(scope: Scope): JobNode[] {
  const planned = new Map(scope.family.plans.get(planKey(scope.owner))?.map((job) => [job.id, job]));
  const started = Object.keys(shownJobs(scope.owner.status)).filter((id) => !id.includes("."));
  return [...new Set([...planned.keys(), ...started])].map((id) => nodeOf(id, planned.get(id), scope));
}

function nodeOf(id: string, planned: PlannedJob | undefined, scope: Scope): JobNode {
  const { owner, family, pins, caller } = scope;
  const latest = owner.status?.jobs?.[id] ?? { phase: "Waiting" };
  const path = caller === undefined ? id : `${caller.path}/${id}`;
  const attempt = pins.get(path) ?? attemptUntil(latest, scope.until);
  const isPinned = attempt !== (latest.attempt ?? 1);
  const jobIdOf = jobIdFinder(isPinned ? owner.status?.jobs : {});
  const isOfJob = (child: KubeObject) =>
    child.metadata.labels?.[labels.workflowRunUID] === owner.metadata.uid && jobIdOf(child) === id;
  const isOfAttempt = (child: KubeObject) => isOfJob(child) && attemptOf(child) === attempt;
  const status = isPinned ? earlierStatus(latest, attempt, [...family.called.values().filter(isOfJob)]) : latest;
  const until = isPinned ? status.completionTime : undefined;

  const inputs = caller === undefined ? family.inputs : owner.spec.inputs;
  const fill = (title: string) => fillTitle(title, { matrix: latest.matrix, inputs });
  const { title, name } = namesOf(id, latest, planned?.title, fill);
  const attempts = [...(caller?.attempts ?? []), attempt];
  const label = caller === undefined ? name : `${caller.label} › ${name}`;
  const timesOutAt = Math.min(
    timeoutOf(status, planned?.timeout),
    timeoutOf(owner.status, owner.spec.timeout ?? planned?.workflowTimeout),
    caller?.timesOutAt ?? noDeadline,
  );
  const position = { path, timesOutAt, label, attempts, isEarlier: isPinned || caller?.isEarlier === true };

  const called = usedBy(status, family.called, attempts.length);
  const instanceIds = Array.from({ length: latest.instances ?? 0 }, (_, index) => `${id}.${index}`);
  const instances = instanceIds.map((instance) => nodeOf(instance, planned, scope));
  const callsWorkflow = status.workflowRunName !== undefined || planned?.steps.length === 0;
  const kind = instances.length > 0 ? "matrix" : callsWorkflow ? "workflow" : "steps";
  const steps = isPinned
    ? stepsOfRuns(family.stepRuns?.filter(isOfAttempt) ?? [], planned)
    : displaySteps(status, planned);
  // The values in an evaluated title are data, even if they look like expressions. In an Action, `inputs` are the
  // Action's inputs.
  const hasStoredTitle = ({ path: stepPath }: DisplayStep) =>
    status.steps?.some(({ name: outer, title: stored, steps: inner = [] }) =>
      outer === stepPath ? stored : inner.some((one) => `${outer}/${one.name}` === stepPath && one.title),
    );
  return {
    ...position,
    id,
    owner,
    kind,
    title,
    status,
    latest,
    called,
    needs: planned?.needs,
    outputs: planned?.outputs ?? [],
    steps:
      kind === "steps" ? steps.map((step) => (hasStoredTitle(step) ? step : { ...step, title: fill(step.title) })) : [],
    children:
      called === undefined ? failuresFirst(instances) : jobsIn({ ...scope, owner: called, caller: position, until }),
  };
}

const noDeadline = Number.POSITIVE_INFINITY;

const timeoutOf = (times: JobTimes | undefined, timeout: string | undefined): number =>
  deadlineOf(times ?? {}, parseDuration(timeout)) ?? noDeadline;

function namesOf(
  id: string,
  { matrix, instances }: JobStatus,
  declaredTitle: string | undefined,
  fill: (title: string) => string,
) {
  const [jobId = id] = id.split(".");
  const usesMatrix = declaredTitle?.includes("matrix.") === true;
  const name = declaredTitle === undefined || (usesMatrix && instances !== undefined) ? jobId : fill(declaredTitle);
  const values = matrixValues(matrix);
  if (values === "") return { title: id === jobId ? name : id, name: id === jobId ? name : id };
  // A name that uses the matrix already identifies the instance, unless a part of the name is not known.
  if (usesMatrix && !name.includes("…")) return { title: name, name };
  return {
    title: Object.values(matrix ?? {})
      .map(valueText)
      .join(", "),
    name: `${name} (${values})`,
  };
}

const attemptOf = ({ metadata }: KubeObject): number => Number(metadata.labels?.[labels.attempt]);

/** Returns the last attempt that had ended at a time, or the latest attempt without a time. */
function attemptUntil(
  { attempts = [], attempt: number = 1, completionTime }: JobStatus,
  until: string | undefined,
): number {
  const endedAttempt = [...attempts, { number, completionTime }].findLast(
    (one) => (parseTime(one.completionTime) ?? noDeadline) <= (parseTime(until) ?? noDeadline),
  );
  return endedAttempt?.number ?? number;
}

/** The status keeps only the outcome of an earlier attempt. */
function earlierStatus(latest: JobStatus, attempt: number, calledRuns: readonly WorkflowRun[]): JobStatus {
  const { number: _, ...outcome } = latest.attempts?.find(({ number }) => number === attempt) ?? {
    number: attempt,
    phase: "Skipped",
    message: `There is no record of attempt ${attempt}.`,
  };
  // A called run that a Retry has continued keeps the label of its first attempt.
  const [called] = calledRuns
    .filter(
      (run) =>
        attemptOf(run) === attempt ||
        (attemptOf(run) < attempt && run.status?.rootAttempt && outcome.phase !== "Skipped"),
    )
    .sort((a, b) => attemptOf(b) - attemptOf(a));
  return { ...outcome, attempt, ...(called && { workflowRunName: called.metadata.name }) };
}

const urgency = ["bad", "paused", "running", "ending", "waiting", "left", "skipped", "good"];

/** Sorts by the latest attempt, so that switching to an earlier attempt does not move the instance. */
const failuresFirst = (instances: readonly JobNode[]) =>
  instances.toSorted(
    (a, b) => urgency.indexOf(phaseStyleOf(a.latest.phase)) - urgency.indexOf(phaseStyleOf(b.latest.phase)),
  );
