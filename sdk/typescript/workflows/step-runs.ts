import type { Run } from "#api/kinds/run.ts";
import type { JobAttempt, JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { formerInstancesByName, jobIdFinder } from "#api/workflows/moved-instances.ts";
import { hasEnded, isUnconfirmed, wasRejected } from "#api/workflows/phases.ts";
import { displayStepName } from "#api/workflows/step-title.ts";
import { parseTime } from "#util/time.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import { maxLevels } from "#workflows/templates/uses.ts";
import { printable } from "../text.ts";

/** The known descendants of a WorkflowRun, in any order. */
export interface Family {
  readonly runs: readonly Run[];
  readonly workflowRuns: readonly WorkflowRun[];
}

/** A Run of a step. */
export interface StepRun {
  readonly runName: string;
  /** The enclosing jobs, the job and the step. A job includes its attempt if it has several. */
  readonly path: readonly string[];
  /** The path as a terminal displays it, with the step's title instead of its name. */
  readonly label: string;
  /** The job in the requested WorkflowRun, and its attempt. */
  readonly job: string;
  readonly attempt: number;
  /** Whether the Run belongs to a superseded attempt. */
  readonly earlier: boolean;
  /** The current attempt has kept the result of this earlier Run. */
  readonly kept?: true;
  /** The Run may not exist yet, because a status names it before it is created. */
  readonly unconfirmed: boolean;
  /** The Run is waiting for a slot on a Pod. */
  readonly queued?: true;
  /** The earlier WorkflowRun that owns the Run, if its job was adopted. */
  readonly origin?: string | undefined;
}

/** The Runs of a WorkflowRun's steps. */
export interface StepRuns {
  /** Ordered by job, then attempt, then step. */
  readonly steps: readonly StepRun[];
  /** Descriptions of the earlier attempts that started and have no Runs now. */
  readonly missingAttempts: readonly string[];
  /** The adopted jobs whose called runs were not found. */
  readonly missingCalls: readonly { readonly job: string; readonly origin: string }[];
}

/**
 * Returns the Runs of all started steps, including earlier attempts. The Runs of an Action represent the step that uses
 * it.
 *
 * @param order the order of the jobs in the plan
 */
export function stepRuns(run: WorkflowRun, family: Family, order?: readonly string[]): StepRuns {
  const steps: StepRun[] = [];
  const missingAttempts: string[] = [];
  collect(run, { family, steps, missingAttempts, callersAt: () => [], earlier: false }, order);
  // The steps of a continued call were collected job by job, across the attempts of the caller.
  const ordered = [...Map.groupBy(steps, ({ job }) => job).values()].flatMap((ofJob) =>
    ofJob.toSorted((a, b) => a.attempt - b.attempt),
  );

  const missingCalls = Object.entries(run.status?.jobs ?? {}).flatMap(([job, status]) =>
    status.origin && status.workflowRunName && !adoptedCallOf(status, family)
      ? { job, origin: status.origin.name }
      : [],
  );
  return { steps: ordered, missingAttempts: [...new Set(missingAttempts)], missingCalls };
}

/** The owner and the labels of an adopted call refer to the earlier run, so only its name identifies it. */
const adoptedCallOf = ({ origin, workflowRunName }: Partial<JobStatus>, family: Family): WorkflowRun | undefined =>
  origin && family.workflowRuns.find(({ metadata }) => metadata.name === workflowRunName);

/** Reports whether any job of a WorkflowRun is past its first attempt. */
export function hasEarlierAttempts({ status }: WorkflowRun): boolean {
  const jobs = Object.values(status?.jobs ?? {});
  return jobs.some(
    ({ attempt = 1, attempts, former }) => attempt > 1 || attempts !== undefined || former !== undefined,
  );
}

/** One attempt of a job. */
interface JobAttemptRef {
  readonly job: string;
  readonly attempt: number;
  /** The job's part of a path. */
  readonly name: string;
}

interface Walk {
  readonly family: Family;
  readonly steps: StepRun[];
  readonly missingAttempts: string[];
  /** Returns the calling jobs, outermost first, of work that ended at the given time or has not ended. */
  readonly callersAt: (endTime?: string) => readonly JobAttemptRef[];
  readonly earlier: boolean;
  readonly origin?: string | undefined;
}

interface Children {
  readonly runs: readonly Child<Run>[];
  readonly workflowRuns: readonly Child<WorkflowRun>[];
  /** All children, each with the attempt that created it. */
  readonly asCreated: readonly Child<Run | WorkflowRun>[];
}

function collect(run: WorkflowRun, walk: Walk, order: readonly string[] = []): void {
  const { family } = walk;
  const jobs = run.status?.jobs ?? {};
  const runs = childrenBy(run, family.runs);
  const created = childrenBy(run, family.workflowRuns);
  // A child that a Retry has continued belongs to the current attempt, but its label has the attempt that created it.
  const workflowRuns = created.map((child) => {
    const { workflowRunName, attempt = 1 } = jobs[child.job] ?? {};
    return workflowRunName === child.object.metadata.name ? { ...child, attempt } : child;
  });
  const asCreated = [...runs, ...created];
  const children: Children = { runs, workflowRuns, asCreated };
  for (const id of jobIds([...order, ...Object.keys(jobs), ...asCreated.map(({ job }) => job)])) {
    collectJob(run, id, children, walk);
    collectAdoptedCall(id, jobs[id] ?? {}, walk);
    collectMissingAttempts(jobs, id, asCreated, walk);
  }
}

/** Only a top-level run adopts jobs, and an adopted job is always in its first attempt. */
function collectAdoptedCall(id: string, status: Partial<JobStatus>, walk: Walk): void {
  const called = walk.callersAt().length === 0 ? adoptedCallOf(status, walk.family) : undefined;
  if (called === undefined) return;

  collect(called, { ...walk, callersAt: () => [{ job: id, attempt: 1, name: id }], origin: status.origin?.name });
}

/** Collects the step Runs of every attempt of one job. */
function collectJob(run: WorkflowRun, id: string, { runs, workflowRuns, asCreated }: Children, walk: Walk): void {
  const { steps } = walk;
  const status = run.status?.jobs?.[id];
  const current = status === undefined ? undefined : (status.attempt ?? 1);
  const attemptChainOf = (attempt: number): [...JobAttemptRef[], JobAttemptRef] => [
    ...walk.callersAt(endTimeOf(run, id, attempt)),
    { job: id, attempt, name: attempt > 1 || attempt !== current ? attemptName(id, attempt) : id },
  ];
  const titled = status?.steps?.filter(({ title }) => title !== undefined);
  const titles = new Map(titled?.map((step) => [step.name, printable(displayStepName(step))]));
  // After a Retry from the failed step, the status also names Runs of earlier attempts, which are listed there.
  const earlierRuns = runs.filter(({ job, attempt }) => job === id && attempt < (current ?? 0));
  const earlierNames = new Set(earlierRuns.map(({ object }) => object.metadata.name));
  const currentSteps = startedSteps(status);
  const currentNames = new Set(currentSteps.map(({ runName }) => runName));
  for (const attempt of attemptsOf(id, asCreated, current)) {
    // The children were read after the status, so they can include an attempt that has started since. Matrix instances
    // are exempt, because a Retry can move an instance to an ID that has had more attempts.
    if (current !== undefined && attempt > current && id === groupOf(id) && !hasEnded(run.status?.phase ?? "Pending"))
      continue;

    const earlier = walk.earlier || attempt !== current;
    const chain = attemptChainOf(attempt);
    const path = chain.map(({ name }) => name);
    const [top] = chain;
    const origin = walk.origin ?? status?.origin?.name;
    const add = ({ runName, step, unconfirmed, queued }: StartedStep) => {
      const label = [...path, titles.get(step) ?? step].join("/");
      steps.push({
        runName,
        path: [...path, step],
        label,
        job: top.job,
        attempt: top.attempt,
        earlier,
        unconfirmed,
        ...(queued && { queued }),
        ...(attempt !== current && !walk.earlier && currentNames.has(runName) && { kept: true }),
        ...(origin && { origin }),
      });
    };

    const isOf = (child: Child<KubeObject>) => child.job === id && child.attempt === attempt;
    const started =
      attempt === current
        ? currentSteps.filter(({ runName }) => !earlierNames.has(runName))
        : runs.filter(isOf).toSorted(byStart).map(startedStepOf);
    for (const step of started) add(step);
    for (const { object } of path.length < maxLevels ? workflowRuns.filter(isOf) : []) {
      // For the current attempt, the status names the authoritative child.
      if (attempt === current && status?.workflowRunName !== object.metadata.name) continue;

      const callersAt = (endTime?: string) => attemptChainOf(attemptAt(run, id, object, endTime) ?? attempt);
      collect(object, { ...walk, callersAt, earlier });
    }
  }
}

function endTimeOf(run: WorkflowRun, id: string, attempt: number): string | undefined {
  const job = run.status?.jobs?.[id];
  if (job !== undefined && attempt === (job.attempt ?? 1)) return job.completionTime;
  return earlierAttemptsOf(run, id).find(({ number }) => number === attempt)?.completionTime;
}

/** A Retry that repeats a whole matrix moves the attempts of its instances to the matrix job. */
function earlierAttemptsOf({ status }: WorkflowRun, id: string): JobAttempt[] {
  const jobs = status?.jobs ?? {};
  const attempts = (jobs[id] ?? formerInstancesByName(jobs, groupOf(id)).get(id))?.attempts ?? [];
  return attempts.toSorted((a, b) => a.number - b.number);
}

/** Returns the earlier attempt of a calling job in which work of its continued run ended, if there is one. */
function attemptAt(run: WorkflowRun, id: string, called: WorkflowRun, endTime: string | undefined): number | undefined {
  const caller = run.status?.jobs?.[id];
  const time = parseTime(endTime);
  const isContinued = (called.status?.attempt ?? 1) > 1 || caller?.opened?.call?.name === called.metadata.name;
  if (time === undefined || !isContinued) return undefined;
  return earlierAttemptsOf(run, id).find(({ completionTime }) => time <= (parseTime(completionTime) ?? 0))?.number;
}

/** Records the attempts of a job that started and have no Runs now. */
function collectMissingAttempts(
  jobs: Readonly<Record<string, JobStatus>>,
  id: string,
  children: Children["asCreated"],
  { missingAttempts, callersAt }: Walk,
): void {
  const status = jobs[id];
  // A job with `batch` has no Runs that could be missing.
  if ((status?.batchName ?? jobs[`${id}.0`]?.batchName) !== undefined) return;

  const { attempts = [], former = [], instances } = status ?? {};
  // An attempt of a matrix has Runs only if one of its instances ran again.
  const recorded = [...(instances === undefined ? attempts : []), ...former.flatMap((instance) => instance.attempts)];
  for (const { number, completionTime } of recorded.filter(hasRun)) {
    const path = callersAt(completionTime).map(({ name }) => name);
    const hasChild = children.some((child) => groupOf(child.job) === groupOf(id) && covers(child, number));
    if (!hasChild) missingAttempts.push([...path, attemptName(groupOf(id), number)].join("/"));
  }
}

/** A child WorkflowRun that Retries have continued also has the Runs of those later attempts. */
const covers = ({ attempt, object }: Child<Run | WorkflowRun>, number: number): boolean =>
  attempt === number || (attempt < number && "workflowRef" in object.spec && (object.status?.attempt ?? 1) > 1);

const attemptName = (id: string, attempt: number) => `${id} (attempt ${attempt})`;

/** Returns a job's id or, for a matrix instance, the id of its parent job. */
const groupOf = (id: string): string => id.split(".", 1)[0] ?? id;

const indexOf = (id: string): number => (id.includes(".") ? Number.parseInt(id.slice(id.indexOf(".") + 1), 10) : -1);

/** Returns each job followed by its instances, which may include instances that are no longer in its matrix. */
function jobIds(ids: readonly string[]): string[] {
  const groups = Map.groupBy(new Set(ids), groupOf);
  return [...groups.values()].flatMap((group) => group.toSorted((a, b) => indexOf(a) - indexOf(b)));
}

interface Child<T extends KubeObject> {
  readonly job: string;
  readonly attempt: number;
  readonly object: T;
}

function childrenBy<T extends KubeObject>(owner: WorkflowRun, objects: readonly T[]): Child<T>[] {
  const jobIdOf = jobIdFinder(owner.status?.jobs);
  return objects.flatMap((object) => {
    if (object.metadata.labels?.[labels.job] === undefined || !isChildOf(object, owner)) return [];
    return [{ job: jobIdOf(object), attempt: Number(object.metadata.labels?.[labels.attempt] ?? 1), object }];
  });
}

/** Returns the attempts that have left children, and the current attempt. */
function attemptsOf(id: string, children: readonly Child<KubeObject>[], current: number | undefined): number[] {
  const numbers = children.filter(({ job }) => job === id).map(({ attempt }) => attempt);
  const attempts = new Set([...numbers, ...(current === undefined ? [] : [current])]);
  return [...attempts].toSorted((a, b) => a - b);
}

interface StartedStep extends Pick<StepRun, "runName" | "unconfirmed" | "queued"> {
  readonly step: string;
}

/** Returns the Runs that the status of a job names. */
function startedSteps(status: JobStatus | undefined): StartedStep[] {
  return (status?.steps ?? []).flatMap((step) =>
    [step, ...(step.steps ?? [])].flatMap((part) =>
      part.runName === undefined || wasRejected(part)
        ? []
        : {
            runName: part.runName,
            step: step.name,
            unconfirmed: isUnconfirmed(part),
            ...(status?.queuedSince !== undefined && !hasEnded(part.phase) && { queued: true as const }),
          },
    ),
  );
}

function startedStepOf({ object: { metadata } }: Child<Run>): StartedStep {
  return { runName: metadata.name, step: metadata.labels?.[labels.step] ?? metadata.name, unconfirmed: false };
}

/** The steps of a job run sequentially. */
function byStart({ object: a }: Child<Run>, { object: b }: Child<Run>): number {
  const first = startOf(a);
  const second = startOf(b);
  return first === second ? 0 : first < second ? -1 : 1;
}

const startOf = ({ status, metadata }: Run): string => status?.startTime ?? metadata.creationTimestamp ?? "";

/** A step that never started has no Run. */
const hasRun = ({ phase, startTime }: NonNullable<JobStatus["attempts"]>[number]): boolean =>
  phase !== "Skipped" && startTime !== undefined;

/** Returns the messages of failed steps, by Run name. */
export function failedSteps(runs: readonly WorkflowRun[]): ReadonlyMap<string | undefined, string | undefined> {
  const steps = runs.flatMap(({ status }) => Object.values(status?.jobs ?? {})).flatMap((job) => job.steps ?? []);
  const failed = steps.flatMap((step) => step.steps ?? [step]).filter(({ phase }) => phase === "Failed");
  return new Map(failed.map(({ runName, message }) => [runName, message]));
}
