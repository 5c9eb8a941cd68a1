/** Plays a scenario on a simulated or a real cluster. */

import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { actions, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import { type AttemptOutcome, endsScenario } from "./facts.ts";
import type { Program } from "./generator/program.ts";
import { type Attempt, actionsOf, answerAfterMs, runName, runNumber, runsOf, type Scenario } from "./scenario.ts";

export interface TestCluster {
  readonly client: Client;
  readonly namespace: string;
  /** A run that does not change for this long is stuck. */
  readonly stuckAfterMs: number;
  /** Whether the cluster records the real user, and can reject an object that names another one. */
  readonly recordsUsers?: boolean;
  now(): number;
  /** Lets a short time pass. */
  tick(): Promise<void>;
  /** Returns the scenario's runs, and the runs that they have called. */
  workflowRuns(): readonly WorkflowRun[];
  /** Deletes the shared Pods gracefully. */
  replacePods?(): Promise<void>;
  /** Returns the program with artifacts instead of source folders. */
  uploadSources?(program: Program): Promise<Program>;
  /** Returns the executions since the previous call. */
  takeExecutions(): Promise<string[]>;
}

export async function play(cluster: TestCluster, name: string, scenario: Scenario): Promise<AttemptOutcome[]> {
  const outcomes: AttemptOutcome[] = [];
  for (const { program, attempts, number } of runsOf(scenario, name)) {
    const uploaded = (await cluster.uploadSources?.(program)) ?? program;
    await deploy(cluster, actions, uploaded.actions);
    const played = await deploy(cluster, workflows, uploaded.workflows).then(
      () => playRun(cluster, runName(name, number), program.run, attempts),
      asRejected,
    );
    outcomes.push(...played.map((outcome) => (number === 1 ? outcome : { ...outcome, run: number })));
    if (endsScenario(outcomes.at(-1))) break;
  }

  return outcomes;
}

/** Creates the objects that are missing, and updates the others. */
async function deploy<T extends Action | Workflow>(
  { client, namespace }: TestCluster,
  kind: ResourceType<T>,
  specs: Readonly<Record<string, T["spec"]>>,
): Promise<void> {
  for (const [name, spec] of Object.entries(specs)) {
    const stored = await ignoreNotFound(client.of(kind).get({ name, namespace }));
    if (stored === undefined) await client.of(kind).create({ metadata: { name, namespace }, spec } as New<T>);
    else await client.of(kind).update({ ...stored, spec });
  }
}

async function playRun(
  cluster: TestCluster,
  name: string,
  spec: WorkflowRunSpec,
  attempts: readonly Attempt[],
): Promise<AttemptOutcome[]> {
  const { client, namespace } = cluster;
  const metadata = { name, namespace, annotations: cluster.recordsUsers ? {} : { [annotations.submitter]: "bob" } };
  try {
    await client.of(workflowRuns).create({ metadata, spec });
  } catch (error) {
    return asRejected(error);
  }

  const outcomes: AttemptOutcome[] = [];
  let number = 0;
  for (const attempt of attempts) {
    const isStarted = number === 0 || (await retry(cluster, name, attempt));
    const outcome = isStarted ? await playAttempt(cluster, name, ++number, attempt) : { phase: "RetryRejected" };
    outcomes.push(outcome);
    if (endsScenario(outcome)) break;
  }

  return outcomes;
}

/** Admission rejects an impossible request, and unclear work after a gate. Without admission, the run fails. */
const expectedErrors = /spec\.(reuse|onlyJobs|trial)|is approved or rejected|this job has a gate/;

function asRejected(error: unknown): AttemptOutcome[] {
  if (error instanceof StatusError && expectedErrors.test(error.message)) return [{ phase: "Rejected" }];
  throw error;
}

function outcomeOf(status: WorkflowRunStatus, executions: readonly string[]): AttemptOutcome {
  const { reason, message = "", reuse } = status;
  if (reason === "CannotReuse" || (reason === "InvalidWorkflow" && expectedErrors.test(message)))
    return { phase: "Rejected", executions };

  // The plan shows what the comparison of the sources has found.
  const { "compare-source": _comparison, ...own } = status.jobs ?? {};
  const jobs = Object.entries(own).map(([id, { origin, ...job }]) => [
    id,
    { ...job, origin: origin && runNumber(origin.name) },
  ]);
  const plan = reuse?.jobs?.map(({ id, decision, changes }) => [id, changes ? `${decision} with a warning` : decision]);
  return { ...status, jobs: Object.fromEntries(jobs), plan: plan && Object.fromEntries(plan), executions };
}

function act({ client, namespace, recordsUsers }: TestCluster, { requester, ...request }: WorkflowActionSpec) {
  const spec = recordsUsers || !requester ? request : { ...request, requester };
  return client.of(workflowActions).create({ metadata: { generateName: "action-", namespace }, spec });
}

async function retry(cluster: TestCluster, name: string, attempt: Attempt): Promise<boolean> {
  const { client, namespace } = cluster;
  const { metadata } = await act(cluster, actionsOf(attempt, name).retry());
  for (const limit = cluster.now() + cluster.stuckAfterMs; cluster.now() < limit; ) {
    await cluster.tick();
    const { status } = await client.of(workflowActions).get({ name: metadata.name, namespace });
    if (status?.completionTime) return status.phase === "Succeeded";
  }

  throw new Error(`the Retry of ${name} was never processed`);
}

async function playAttempt(
  cluster: TestCluster,
  name: string,
  number: number,
  attempt: Attempt,
): Promise<AttemptOutcome> {
  const start = cluster.now();
  const pending = [...(attempt.actions ?? [])];
  const answered = new Set<string>();
  let { replacePodsAtMs = Infinity } = attempt;
  let lastChange = { versions: "", at: start };
  while (cluster.now() - lastChange.at < cluster.stuckAfterMs) {
    await cluster.tick();
    const family = cluster.workflowRuns();
    const status = family.find(({ metadata }) => metadata.name === name)?.status;
    if (status && hasEnded(status.phase) && (status.attempt ?? 1) === number)
      return outcomeOf(status, await cluster.takeExecutions());

    // The interpreter assumes a run that has started. A run that is stopped earlier has no jobs to compare.
    const due = status?.jobs && pending[0] && cluster.now() - start >= pending[0].atMs && pending.shift();
    if (due) await act(cluster, actionsOf(attempt, name).timed(due));
    if (cluster.now() - start >= replacePodsAtMs) {
      replacePodsAtMs = Infinity;
      await cluster.replacePods?.();
    }

    for (const run of family) await answerGates(cluster, run, attempt, answered);
    const versions = family.map(({ metadata }) => metadata.resourceVersion).join();
    if (versions !== lastChange.versions) lastChange = { versions, at: cluster.now() };
  }

  return { phase: "Stuck" };
}

async function answerGates(
  cluster: TestCluster,
  { metadata, status }: WorkflowRun,
  attempt: Attempt,
  answered: Set<string>,
): Promise<void> {
  for (const [job, { steps = [] }] of Object.entries(status?.jobs ?? {})) {
    const gate = steps.find(({ name, phase }) => name.startsWith("gate") && phase === "Suspended");
    if (!gate?.startTime || cluster.now() < Date.parse(gate.startTime) + answerAfterMs) continue;

    const key = [metadata.name, job, gate.name, gate.startTime].join();
    if (!answered.has(key)) await act(cluster, actionsOf(attempt, metadata.name).answer(job, gate.name));

    answered.add(key);
  }
}
