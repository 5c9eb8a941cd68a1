/** Sends generated Retries and Skips through the real observers, guards and effects, and compares with the oracle. */

import { expect } from "vitest";
import type { StepSpec } from "#api/kinds/job.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus, StepStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { retryWithCaller } from "#controllers/workflow-run/actions/target.ts";
import type { RunContext } from "#controllers/workflow-run/run/context.ts";
import { restoreWorkflowRun, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import { RandomStream } from "#test/simulation/random-stream.ts";
import { type Result, required } from "#test/workflows/interpreter/state.ts";
import { requester } from "#test/workflows/scenario.ts";
import { listOf } from "#util/list-of.ts";
import { timestamp } from "#util/time.ts";
import { applyActions } from "#workflows/actions/apply.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { callOf, type WorkflowPlan } from "#workflows/plan.ts";
import { describeNextAttempt, everyJob } from "../oracles/attempt-description.ts";
import { judge, type NextAttempt, type NextJob, repeatOptions, type Verdict } from "../oracles/next-attempt.ts";
import { type FinishedRun, generateFinishedRuns, generateRequest, type Request } from "./finished-runs.ts";
import { namespace, now, type StoredObjects, secondsSinceEnd, storeRun } from "./stored-objects.ts";

export interface AttemptCase extends Request {
  readonly finished: FinishedRun;
  readonly objects: StoredObjects;
  readonly plan: WorkflowPlan;
  readonly changedTemplates: readonly string[];
  /** A later run that has reused the run. */
  readonly continuation?: WorkflowRun | undefined;
  readonly verdict: Verdict;
}

const requestsPerRun = 6;

export function* generateCases(seed: number): Generator<AttemptCase> {
  const random = new RandomStream(seed, "requests");
  let plan: WorkflowPlan | undefined;
  for (const finished of generateFinishedRuns(seed)) {
    plan ??= planOf(finished);
    const objects = storeRun(random, finished);
    const changedTemplates = random.some(["Workflow flow", "Action deploy"], 0.15);
    const continuation = seed % 7 === 0 ? laterRun(seed % 2 === 0, seed % 4 === 0) : undefined;
    const context = { finished, objects, plan, changedTemplates, continuation };

    const requests = Array.from({ length: finished.requests.length > 0 ? 2 : requestsPerRun }, () =>
      generateRequest(random, finished),
    );
    requests.push(...finished.requests);
    for (const request of new Map(requests.map((each) => [JSON.stringify(each), each])).values()) {
      const verdict = judge(finished, objects, request);
      yield { ...(continuation ? insisting(request) : request), ...context, verdict };
      if (continuation && verdict.reasons.length === 0)
        yield { ...request, ...context, verdict: { reasons: ["WorkflowContinued"] } };
    }
  }
}

const insisting = ({ retry, skip }: Request): Request =>
  skip ? { skip: { ...skip, ignoreContinuation: true } } : { retry: { ...retry, ignoreContinuation: true } };

const laterRun = (isTrial: boolean, leavesOutJob: boolean): WorkflowRun => ({
  metadata: { name: "later", uid: "later-uid" },
  spec: { reuse: { name: "ci" }, ...(isTrial ? { trial: {} } : {}) },
  ...(isTrial && { status: { phase: "Succeeded", ...(leavesOutJob && { reuse: partialPlan }) } }),
});

const partialPlan: ReuseStatus = {
  name: "ci",
  uid: "uid",
  attempt: 1,
  jobs: [
    { id: "first", decision: "Run", message: "it is selected" },
    { id: "report", decision: "LeaveOut", message: "it is not selected" },
  ],
};

function planOf({ program: { workflows, actions }, stored }: FinishedRun): WorkflowPlan {
  const templates = { workflow: (name: string) => workflows[name], action: (name: string) => actions[name] };
  const compiled = compileWorkflow(stored.workflow, { path: "spec", templates });
  return compiled.ok ? compiled.plan : expect.unreachable(JSON.stringify(compiled.errors));
}

export function checkAttempt(testCase: AttemptCase): void {
  const { objects, plan, changedTemplates, continuation, verdict, retry = {}, skip } = testCase;
  const action: WorkflowAction = {
    metadata: { name: "act", uid: "act-uid" },
    spec: { workflowRef: { name: "ci" }, requester, ...(skip ? { action: "Skip", skip } : { action: "Retry", retry }) },
  };
  const before = restoreWorkflowRun(objects.run.status);
  const applied = applyActions(before, [action], { ...objects, plan, changedTemplates, continuation, now });
  const { outcome, reason, message = "" } = required(applied.results[0]);

  if (verdict.reasons.length > 0) {
    expect(verdict.reasons, message).toContain(reason);
    expect([outcome, applied.snapshot === before, applied.isReopened]).toEqual(["Failed", true, false]);
    checkRejection(testCase, reason, message);
    return;
  }

  expect(outcome, message).toBe("Succeeded");
  const attempt = required(verdict.attempt);
  const status = workflowRunStatus(applied.snapshot);
  checkJobs(testCase, attempt, { run: objects.run, plan }, status);
  checkRun(attempt, status);
  checkDescription(message, skip ? `continues without ${skippedIds(attempt)}` : "was restarted", testCase);
  expect([applied.isReopened, applied.taken.length, applied.history]).toEqual([
    true,
    1,
    [historyEntry(testCase, attempt)],
  ]);
}

export const skippedIds = ({ jobs }: NextAttempt): string =>
  listOf(jobs.filter(({ fate }) => fate === "skipped").map(({ id }) => id));

/** The manual does not specify the order of the names in a list. */
export const wordsOf = (message: string): string[] =>
  message.split("; ").map((clause) =>
    clause
      .split(/[\s,()]+/)
      .sort()
      .join(" "),
  );

/** @param name finds the run again, which is its UID if it is only in the archive */
export function changeNotice(changed: readonly string[], { spec, status }: WorkflowRun, name = "ci"): string {
  const verb = changed.length > 1 ? "have" : "has";
  const branch = status?.gitSources?.find(({ git, commit }) => git.commitSHA !== commit);
  const reasons = [
    changed.length > 0 && `${listOf(changed)} ${verb} changed, but the run keeps its original version`,
    spec.trial && "the trial ignores later edits to your files",
    branch && `the Git source stays at commit ${branch.commit.slice(0, 7)}`,
  ].filter(Boolean);
  if (reasons.length === 0) return "";

  const command = `krt workflow run ${spec.trial ? "-f FILE " : ""}--reuse ${name} -n ${namespace}`;
  return `; ${reasons.join(", and ")} (to continue with new code, use \`${command}\`)`;
}

function checkDescription(
  message: string,
  headline: string,
  { verdict, retry, changedTemplates, objects }: AttemptCase,
): void {
  const description = describeNextAttempt(required(verdict.attempt), retry);
  // A status names at most 20 jobs.
  if (/\b([2-9]\d) jobs will run again/.test(description)) return;

  const notice = changeNotice(changedTemplates, objects.run);
  expect(wordsOf(message), message).toEqual(wordsOf(`WorkflowRun ci ${headline}: ${description}${notice}`));
}

function checkRejection(testCase: AttemptCase, reason: string | undefined, message: string) {
  const { finished, objects, verdict, continuation } = testCase;
  if (reason === "WorkflowContinued") {
    const trial = continuation?.status?.reuse ? "a trial without report" : "a trial";
    const outcome = continuation?.spec.trial ? `${trial}, Succeeded` : "Pending";
    expect(message).toContain(`WorkflowRun later (${outcome}) has already continued this run`);
  }

  if (reason === "ArtifactExpired" && verdict.lostArtifacts) {
    const command = `krt workflow retry ci -n ${namespace} ${repeatOptions(finished, objects, verdict)}`;
    const messages = verdict.lostArtifacts.map(
      ({ consumer, name, producer, loss }) =>
        `job "${consumer}" needs artifact "${name}" from job "${producer}", but the artifact ${loss}; to produce it again, run: ${command}`,
    );
    expect(messages).toContain(message);
  }

  if (reason === "CannotContinueJob") {
    const path = [...(message.split(" cannot continue")[0] ?? "").matchAll(/job "([^"]+)"/g)].map(([, id]) => id);
    const owner = [objects.run, ...objects.calledRuns].find(
      ({ metadata }) => metadata.name === ["ci", ...path.slice(0, -1)].join("-"),
    );
    expect(["Failed", "Cancelled", "Skipped"], message).toContain(owner?.status?.jobs?.[path.at(-1) ?? ""]?.phase);
  }
}

const changesInputs = ({ old, next }: NextAttempt): boolean =>
  Object.keys(next.inputs).some((name) => next.inputs[name] !== old.inputs[name]);

function historyEntry({ skip }: AttemptCase, attempt: NextAttempt) {
  const common = { name: "act", user: requester.username, at: timestamp(now), attempt: attempt.next.attempt };
  if (skip) {
    const suppliedOutputs = Object.keys(skip.outputParameters ?? {}).length > 0 || undefined;
    return { ...common, action: "Skip", jobs: skippedIds(attempt), message: skip.message, suppliedOutputs };
  }

  const fromFailedStep = everyJob(attempt).some(({ keptSteps }) => keptSteps) || undefined;
  return { ...common, action: "Retry", changedInputs: changesInputs(attempt) || undefined, fromFailedStep };
}

function checkRun(attempt: NextAttempt, status: WorkflowRunStatus): void {
  expect([status.phase, status.completionTime, status.inputs, status.expiredArtifacts?.at(-1)]).toEqual([
    "Running",
    undefined,
    attempt.next.inputs,
    // The end of the next attempt must not revive the artifacts that have expired by now.
    {
      attempt: (status.attempt ?? 0) - 1,
      storedBefore: timestamp(now - secondsSinceEnd * 500),
      retentionSeconds: secondsSinceEnd,
    },
  ]);
}

/** Compares the jobs of a reopened run, and then lets each kept child run follow its caller. */
function checkJobs(
  testCase: AttemptCase,
  attempt: NextAttempt,
  { run, plan, root: top }: { run: WorkflowRun; plan: WorkflowPlan; root?: WorkflowRun },
  status: WorkflowRunStatus,
) {
  const root = top ?? { ...run, status };
  const { jobs = {} } = status;
  const last = run.status?.jobs ?? {};
  const runAttempt = attempt.old.attempt + 1;
  const actual = Object.entries(jobs).map(([id, job]) => [
    id,
    Object.values(last).includes(job) || job.formerId !== undefined ? job : summarize(job),
  ]);
  const expected = attempt.jobs.map((job) => [job.id, expectedJob(testCase, job, attempt, last)]);

  const matrices = [...Map.groupBy(attempt.jobs, ({ job }) => job)]
    .filter(([job, [first]]) => first?.id !== job)
    .map(([job, { length: instances }]) => {
      if (attempt.next.jobs.has(job)) return [job, last[job]];

      const next = highestAttempt(last, job) + 1;
      return [job, { phase: "Running", instances, attempt: next, opened: { runAttempt, attempt: next } }];
    });
  expect({ attempt: status.attempt, ...Object.fromEntries(actual) }, run.metadata.name).toEqual({
    attempt: runAttempt,
    ...Object.fromEntries([...expected, ...matrices]),
  });

  for (const { id, job, keptCall, objects } of attempt.jobs) {
    if (keptCall === undefined) continue;

    const child = required(objects?.child);
    const childPlan = required(callOf(required(plan.jobs.get(job)))?.plan);
    const caller: JobStatus = { ...jobs[id], phase: "Running", workflowRunName: child.metadata.name };
    const context = {
      run: child,
      root,
      parent: { ...run, status: { ...status, jobs: { ...jobs, [id]: caller } } },
      graph: { kind: "plan", compiled: { ok: true, plan: childPlan } },
      earlierWork: testCase.objects,
      now,
    } as unknown as RunContext;
    const reopened = required(retryWithCaller(context, restoreWorkflowRun(child.status)));
    checkUnusualCall(context, required(jobs[id]), id);
    checkJobs(testCase, keptCall, { run: child, plan: childPlan, root }, workflowRunStatus(reopened.snapshot));
  }
}

/** A child run waits for its caller and its definition, and begins only one attempt for each Retry. */
function checkUnusualCall(context: RunContext, waitingCaller: JobStatus, id: string): void {
  const { run, parent } = context;
  const finished = restoreWorkflowRun(run.status);
  const withWaitingCaller = {
    ...required(parent),
    status: { phase: "Running", jobs: { [id]: waitingCaller } },
  } as const;
  expect([
    retryWithCaller({ ...context, parent: withWaitingCaller }, finished),
    retryWithCaller({ ...context, graph: { kind: "unavailable", error: undefined } }, finished),
    retryWithCaller(context, restoreWorkflowRun({ phase: "Running" })),
  ]).toEqual([undefined, undefined, undefined]);

  const lost = retryWithCaller({ ...context, graph: { kind: "missing", workflow: "flow" } }, finished);
  const { jobs, rootAttempt } = required(lost).snapshot.context.status;
  expect([jobs === run.status?.jobs, rootAttempt]).toEqual([true, waitingCaller.opened?.call?.rootAttempt]);
}

const highestAttempt = (jobs: Record<string, JobStatus>, job: string): number =>
  Math.max(...Object.entries(jobs).map(([id, { attempt = 1 }]) => (id.split(".")[0] === job ? attempt : 1)));

/** Reduces a changed job to the fields that decide what it does next. */
function summarize({ phase, reason, attempt, opened, instances, matrix, steps, artifacts, ...rest }: JobStatus) {
  if (reason === "SkippedByUser")
    return { phase, reason, matrix, artifacts, outputs: rest.outputs ?? {}, by: rest.skippedBy, why: rest.message };
  return {
    phase,
    attempt,
    opened,
    instances,
    matrix,
    steps: steps && phasesOf(steps),
    artifacts,
    savedFiles: rest.savedFiles,
  };
}

const phasesOf = (steps: readonly StepStatus[]): unknown[] =>
  steps.map(({ name, phase, steps = [] }) => (phase === "Waiting" ? { [name]: phasesOf(steps) } : `${name} ${phase}`));

/** A kept instance that has moved records the ID under which its attempts ran. */
function keptStatus(status: JobStatus, id: string, last: Record<string, JobStatus>): JobStatus {
  const formerId = Object.keys(last).find((key) => last[key] === status);
  if (formerId === undefined || formerId === id) return status;

  const attempts = status.attempts?.map((each) => ({ ...each, formerId }));
  return { ...status, formerId, ...(attempts && { attempts }) };
}

function expectedJob(
  { finished, retry = {}, skip }: AttemptCase,
  job: NextJob,
  attempt: NextAttempt,
  last: Record<string, JobStatus>,
) {
  const { fate, objects, keptSteps, keepsBatch, keptCall, matrix } = job;
  if (fate === "kept") return objects && keptStatus(objects.status, job.id, last);
  if (fate === "skipped") {
    const [by, outputs] = [requester.username, skip?.outputParameters ?? {}];
    const why = `skipped by ${by}${skip?.message ? `: ${skip.message}` : ""}`;
    return {
      phase: "Skipped",
      reason: "SkippedByUser",
      matrix,
      outputs,
      by,
      why,
    };
  }

  const { attempt: lastAttempt, batchName, artifacts, instances } = objects?.status ?? {};
  const next = matrix || instances ? highestAttempt(last, job.job) + 1 : (lastAttempt ?? 0) + 1;
  const { failedItems, fromFailedStep } = retry;
  const opened = {
    runAttempt: attempt.old.attempt + 1,
    attempt: next,
    ...(keepsBatch && { batch: { name: batchName, attempt: objects?.nextBatchAttempt } }),
    ...(keptCall && {
      call: {
        name: objects?.child?.metadata.name,
        rootAttempt: finished.stored.attempt + 1,
        failedItems,
        fromFailedStep,
      },
    }),
    ...(keptSteps && { filesOf: objects?.filesOf }),
  };
  const keptPhases = (specs: readonly StepSpec[] = [], kept: Result["steps"] = {}, isAction = false): unknown[] =>
    specs.flatMap(({ id = "", uses = "" }): unknown => {
      const result = kept[id];
      if (result && !result.isInterrupted) return `${id} ${result.phase}`;
      return isAction ? [] : { [id]: keptPhases(finished.program.actions[uses]?.steps, result?.steps, true) };
    });
  return {
    phase: "Waiting",
    attempt: (matrix || instances || lastAttempt) && next,
    opened,
    matrix,
    ...(keptSteps && {
      steps: keptPhases(attempt.old.workflow.jobs[job.job]?.steps, keptSteps),
      artifacts,
      savedFiles: objects?.savedFiles,
    }),
  };
}
