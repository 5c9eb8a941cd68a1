/** The hint for a run that has failed again because a Retry does not use the fix that the user has deployed. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { printable } from "#sdk/text.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { changeNoticeIn } from "#workflows/retry/change-notice.ts";
import { timesBetween } from "#workflows/schedules/backfill.ts";
import { belongsTo, isBackfillOf, recordedEntries } from "#workflows/schedules/scheduled-run.ts";
import { continuationCommand } from "../backfill/continuation.ts";
import type { ClusterContext } from "./context.ts";
import { type ClusterFlags, clusterWords } from "./options.ts";

/** A longer input value would hide the rest of the command. */
const maxValueLength = 200;

/**
 * Returns undefined if the run uses the current definitions.
 *
 * @param actionMessage the result of the Retry or Skip that has continued the run
 */
export async function newRunHint(
  name: string,
  actionMessage: string,
  flags: ClusterFlags,
  cluster: ClusterContext,
): Promise<string | undefined> {
  const notice = changeNoticeIn(actionMessage);
  if (notice === undefined) return undefined;
  const run = await ignoreNotFound(cluster.client.of(workflowRuns).get({ name, namespace: cluster.namespace }));
  const advice = `Hint: ${printable(notice)}. To use the changes, start a new run`;
  const workflow = run?.spec.workflowRef?.name;
  // A trial and a run with inline jobs come from files that krt does not know.
  if (run === undefined || workflow === undefined || isTrial(run)) return `${advice}.`;
  const command = (await backfillCommand(workflow, run, flags, cluster)) ?? runCommand(workflow, run, flags, cluster);
  return `${advice}:\n  ${command}`;
}

/** Returns undefined if the run was not scheduled, or if the Workflow's schedule no longer includes its time. */
async function backfillCommand(
  name: string,
  run: WorkflowRun,
  flags: ClusterFlags,
  cluster: ClusterContext,
): Promise<string | undefined> {
  const { client, namespace, clock } = cluster;
  const time = run.spec.scheduledTime;
  if (time === undefined) return undefined;
  // A Retry needs no permission to read the Workflow.
  const workflow = await client
    .of(workflows)
    .get({ name, namespace })
    .catch(() => undefined);
  const entries = workflow && recordedEntries(workflow);
  if (entries === undefined) return continuationCommand(name, { ...flags, from: time, to: time }, cluster);
  const matching = entries.filter(({ spec }) => !timesBetween(spec, time, time, clock.now()).next().done);
  const entry = matching.find(({ status }) => belongsTo(status, run) || isBackfillOf(status, run)) ?? matching[0];
  if (entry === undefined) return undefined;
  const selection = entries.length > 1 ? { entry: entry.index } : {};
  return continuationCommand(name, { ...flags, ...selection, from: time, to: time }, cluster);
}

function runCommand(name: string, run: WorkflowRun, flags: ClusterFlags, { env, namespace }: ClusterContext): string {
  const inputs = Object.entries({ ...run.spec.inputs, ...run.status?.inputs }).flatMap(inputWords);
  const words = [name, ...inputs, ...clusterWords(flags, namespace)];
  return [env.invokedAs, "workflow", "run", ...words.map(shellArgument)].join(" ");
}

function inputWords([name, value]: [string, unknown]): string[] {
  if (typeof value === "object") return ["--upload", `${name}=PATH`];
  const text = String(value);
  const canShow = text.length <= maxValueLength && printable(text) === text;
  return ["--set", `${name}=${canShow ? text : "VALUE"}`];
}
