/** Explains the failures of `krt local run` from the output that it has collected. */
import { hintPrefix } from "#api/logs/advice.ts";
import type { Client } from "#kube/resource.ts";
import { printable } from "#sdk/text.ts";
import { failuresOf } from "#sdk/workflows/failures.ts";
import { noneUsed } from "#sdk/workflows/used-runs.ts";
import { type StepHintDeps, stepHints } from "../advice/step-hints.ts";
import { readErrorLines } from "../batches/errors.ts";
import type { Environment } from "../environment.ts";
import { member } from "../manifests/members.ts";
import type { Plan } from "../manifests/plan.ts";
import { stepLabel } from "../progress/label.ts";
import { hasMultipleExecutions, type View } from "../progress/view.ts";
import type { ExecutionProgress } from "../progress/watch.ts";
import { failureLines, failuresOfRun } from "../summary/failures.ts";

/** The errors of the failed items, as lines by the name of their Batch. */
type ItemErrors = ReadonlyMap<string, string[]>;

/** The results are removed with the cluster, so call this before it stops. */
export async function readItemErrors(
  { workflowRuns, used = noneUsed }: View,
  client: Client,
  { clock, random }: Environment,
): Promise<ItemErrors> {
  const reading = workflowRuns.flatMap((run) => {
    const { namespace = "default" } = run.metadata;
    return failuresOf(run, used)
      .flatMap(({ batchName }) => batchName ?? [])
      .map(async (batch) => [batch, await readErrorLines(batch, { client, namespace, clock, random })] as const);
  });
  return new Map(await Promise.all(reading));
}

/** Call this after the cluster has stopped, when all output has arrived. */
export async function explainFailures(
  watched: ExecutionProgress,
  { definitions, executions }: Plan,
  itemErrors: ItemErrors,
  { files }: Environment,
): Promise<string[]> {
  const view = watched.view();
  const runs = new Map(watched.runs().map((run) => [run.metadata.name, run]));
  const uidOf = (name: string): string => runs.get(name)?.metadata.uid ?? "";
  const tails = {
    of: (name: string) => watched.tails.of(uidOf(name)),
    report: (name: string) => watched.tails.report(uidOf(name)),
  };
  const hintDeps: StepHintDeps = {
    outputOf: tails.of,
    loggedHintOf: (name) => watched.tails.hintOf(uidOf(name)),
    findRun: async (name) => runs.get(name),
    manifestPaths: [...definitions, ...executions.map(({ manifest }) => manifest)]
      .filter(({ object }) => member(object, "spec", "jobs") && !member(object, "spec", "github"))
      .map(({ file }) => file),
    files,
  };

  const ofWorkflows = view.workflowRuns.map((run) => {
    const { name } = run.metadata;
    const failures = failuresOf(run, view.used ?? noneUsed).map((failure) => {
      const label = stepLabel(name, failure.jobs.slice(0, 1), hasMultipleExecutions(view));
      return { ...failure, jobs: failure.jobs.with(0, label) };
    });
    return failureLines(failures, {
      subject: { ...run, kind: "WorkflowRun" },
      tails,
      itemLines: async (batch) => itemErrors.get(batch) ?? [],
      hints: (failure) => stepHints(run, [failure], hintDeps),
    });
  });

  const ofRuns = view.runs.map((run) =>
    failureLines(failuresOfRun(run), {
      subject: { ...run, kind: "Run" },
      tails,
      itemLines: async () => [],
      hints: async ({ log }) => {
        const hint = log && hintDeps.loggedHintOf(log.runName);
        return hint === undefined ? [] : [printable(hintPrefix + hint)];
      },
    }),
  );
  return (await Promise.all([...ofWorkflows, ...ofRuns])).flat();
}
