import { once, setMaxListeners } from "node:events";
import { PassThrough } from "node:stream";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { describeLostLog } from "#api/workflows/reuse.ts";
import { withArchive } from "#clients/archive-client.ts";
import { isNotFound, StatusError } from "#kube/transport.ts";
import type { LogOptions, OutputItem } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { LogItem } from "#sdk/logs/logs.ts";
import { openAhead } from "#sdk/open-ahead.ts";
import { openRunLog } from "#sdk/runs/handle.ts";
import { readFamily } from "./family.ts";
import { followSteps } from "./follow-steps.ts";
import { type StepRun, stepRuns } from "./step-runs.ts";

/**
 * Yields the output of a WorkflowRun's steps: live while the run is in progress, or step by step if it has finished.
 *
 * @throws DeletedError if the run is deleted; StatusError if it does not exist
 */
export async function* readWorkflowLog(
  name: string,
  clientContext: ClientContext,
  { follow = true, signal }: LogOptions = {},
): AsyncGenerator<OutputItem> {
  const context = { ...clientContext, timedOutRuntimes: new Set<string>() };
  const { client, namespace } = context;
  const run = await withArchive(client).of(workflowRuns).get({ name, namespace }, signal);
  const { steps: startedSteps, missingCalls } = stepRuns(run, await readFamily(run, context));
  for (const { job, origin } of missingCalls) yield unreadable([job], 1, describeLostLog(origin), context);
  if (!follow || hasEnded(run.status?.phase)) {
    const open = ({ runName }: StepRun, signal: AbortSignal) => openRunLog(runName, context, { follow: false, signal });
    for (const [step, log] of openAhead(startedSteps, open, signal)) yield* readStepLog(step, log, context, signal);
    yield* summaryNotice(run, context);
    return;
  }

  const abortController = new AbortController();
  const stopSignal = AbortSignal.any([abortController.signal, ...(signal === undefined ? [] : [signal])]);
  // When many steps print at once, each step waits for the reader.
  const merged = new PassThrough({ objectMode: true });
  setMaxListeners(0, merged, stopSignal);
  const show = async (step: StepRun) => {
    const log = openRunLog(step.runName, context, { follow: !step.earlier, signal: stopSignal, retryOpen: true });
    for await (const item of readStepLog(step, log, context, stopSignal)) {
      if (!merged.write(item)) await once(merged, "drain", { signal: stopSignal });
    }
  };

  followSteps(run, { startedSteps, show, signal: stopSignal }, context).then(
    (finalTree) => {
      for (const item of summaryNotice(finalTree?.run, context)) merged.write(item);
      merged.end();
    },
    (error: Error) => (stopSignal.aborted ? merged.end() : merged.destroy(error)),
  );
  try {
    yield* merged as AsyncIterable<OutputItem>;
  } finally {
    abortController.abort();
  }
}

/** A summary has no steps, so an empty log would look like a run that printed nothing. */
function* summaryNotice(run: WorkflowRun | undefined, { clock }: ClientContext): Generator<OutputItem> {
  if (run?.status?.jobDetails === undefined) return;

  const message = "the output is incomplete, because only a summary of the jobs could be read";
  yield { step: [], attempt: 1, time: new Date(clock.now()).toISOString(), stream: "system", message };
}

/** If a step's log cannot be read, yields a message instead, so that the other logs are still shown. */
async function* readStepLog(
  { path, attempt, unconfirmed, origin }: StepRun,
  log: Promise<AsyncIterable<readonly LogItem[]>>,
  context: ClientContext,
  signal: AbortSignal | undefined,
): AsyncGenerator<OutputItem> {
  try {
    for await (const items of await log) {
      for (const item of items) {
        if (signal?.aborted) return;

        yield { ...item, step: path };
      }
    }
  } catch (error) {
    if (signal?.aborted || (unconfirmed && isNotFound(error))) return;
    if (!(error instanceof StatusError)) throw error;

    yield unreadable(path, attempt, origin && isNotFound(error) ? describeLostLog(origin) : error.message, context);
  }
}

function unreadable(step: readonly string[], attempt: number, reason: string, { clock }: ClientContext): OutputItem {
  const time = new Date(clock.now()).toISOString();
  return { step, attempt, time, stream: "system", message: `the output cannot be read: ${reason}` };
}
