/** Plays a scenario on a simulated or a real cluster. */
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { actions, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Client } from "#kube/resource.ts";
import type { AttemptOutcome } from "./facts.ts";
import { type Attempt, actionsOf, answerAfterMs, type Scenario } from "./scenario.ts";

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
  /** Returns the scenario's run, and the runs that it has called. */
  workflowRuns(): readonly WorkflowRun[];
  /** Deletes the shared Pods gracefully. */
  replacePods?(): Promise<void>;
  /** Returns the executions since the previous call. */
  takeExecutions(): Promise<string[]>;
}

export async function play(
  cluster: TestCluster,
  name: string,
  { program, attempts }: Scenario,
): Promise<AttemptOutcome[]> {
  const { client, namespace } = cluster;
  for (const [name, spec] of Object.entries(program.actions))
    await client.of(actions).create({ metadata: { name, namespace }, spec });
  for (const [name, spec] of Object.entries(program.workflows))
    await client.of(workflows).create({ metadata: { name, namespace }, spec });
  const metadata = { name, namespace, annotations: cluster.recordsUsers ? {} : { [annotations.submitter]: "bob" } };
  await client.of(workflowRuns).create({ metadata, spec: program.run });
  const outcomes: AttemptOutcome[] = [];
  let number = 0;
  for (const attempt of attempts) {
    const isStarted = number === 0 || (await retry(cluster, name, attempt));
    const outcome = isStarted ? await playAttempt(cluster, name, ++number, attempt) : { phase: "RetryRejected" };
    outcomes.push(outcome);
    if (outcome.phase === "Stuck") break;
  }
  return outcomes;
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
      return { ...status, executions: await cluster.takeExecutions() };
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
