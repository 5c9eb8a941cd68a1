import { lookupName } from "#api/archive/api.ts";
import { runs } from "#api/resources.ts";
import { printable } from "#sdk/text.ts";
import { examplesFirst } from "#sdk/workflows/failure-groups.ts";
import { failuresOf } from "#sdk/workflows/failures.ts";
import type { RunTree } from "#sdk/workflows/watch-run.ts";
import { listOf } from "#workflows/compile/field-error.ts";
import type { StepHintDeps } from "../advice/step-hints.ts";
import { readErrorLines } from "../batches/errors.ts";
import { failureLines } from "../summary/failures.ts";
import type { ClusterContext } from "./context.ts";
import { readFailedStepArtifacts } from "./failed-step-artifacts.ts";
import { readFailureLogs } from "./failure-logs.ts";
import { longName } from "./find-artifacts.ts";

/**
 * The maximum number of failed steps whose logs and files are read. The other failures show the message in their
 * status.
 */
const maxStepsRead = 20;

/** Explains each failure of a run. If a log cannot be read, this function warns and uses the message in the status. */
export async function readFailureLines({ run, used }: RunTree, cluster: ClusterContext): Promise<string[]> {
  const failures = failuresOf(run, used);
  if (failures.length === 0) return [];

  const tails = await readFailureLogs(examplesFirst(failures).slice(0, maxStepsRead), cluster);
  const { client, namespace, env, manifestPaths = [] } = cluster;
  const { stepHints } = await import("../advice/step-hints.ts");
  const hintDeps: StepHintDeps = {
    outputOf: (name) => tails.of(name),
    loggedHintOf: (name) => tails.hintOf(name),
    findRun: (name) =>
      client
        .of(runs)
        .get({ name, namespace })
        .catch(() => undefined),
    manifestPaths,
    files: env.files,
  };

  const lines = await failureLines(failures, {
    subject: { ...run, kind: "WorkflowRun" },
    tails,
    itemLines: (batch) => readErrorLines(batch, cluster),
    hints: (failure) => stepHints(run, [failure], hintDeps),
  });
  return [...lines, ...(await downloadAdvice({ run, used }, cluster))];
}

/** Offers the files of failed steps. An error here must not hide the failures themselves. */
async function downloadAdvice({ run, used }: RunTree, { client, env, namespace }: ClusterContext): Promise<string[]> {
  const entries = await readFailedStepArtifacts(client, run, used, maxStepsRead).catch(() => []);
  if (entries.length === 0) return [];

  const command = `${env.invokedAs} artifact download ${lookupName(run)} NAME -n ${namespace}`;
  const names = listOf(entries.map(longName), 5);
  return [printable(`Files of failed steps: ${names}. To download one, use \`${command}\`.`)];
}
