/** Keeps a backfill's runs from overlapping the other runs of an entry with `concurrencyPolicy: Forbid`. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { countsFor } from "#clients/workflow-history.ts";
import { createSummaryClient, listAll } from "#kube/client.ts";
import { sleep } from "#system/ports.ts";
import { isScheduleNext } from "#workflows/schedules/backfill.ts";
import {
  type Entry,
  exclusiveRuns,
  recordedEntries,
  unfinishedRunsSelector,
} from "#workflows/schedules/scheduled-run.ts";
import { type BackfillContext, followRun } from "./follow.ts";

const recheckMs = 1000;

/** What the next run of a backfill has to wait for. */
interface Blocker {
  readonly description: string;
  readonly runName?: string;
}

/**
 * Waits until the entry has no unfinished run, and is not about to start one.
 *
 * @param previous the run that the backfill has last waited for, which may have delayed a scheduled time
 */
export async function waitUntilUnblocked(
  entry: Entry,
  name: string,
  previous: WorkflowRun | undefined,
  context: BackfillContext,
): Promise<void> {
  let reported: string | undefined;
  for (;;) {
    const blocker = await findBlocker(entry, previous, context);
    // Another backfill can have started the same run.
    if (blocker === undefined || blocker.runName === name) return;

    const { description, runName } = blocker;
    if (description !== reported) context.note(`waiting for ${description}, because of concurrencyPolicy: Forbid`);

    reported = description;
    if (runName !== undefined) await followRun(runName, context);

    // The random delay keeps two backfills from starting their runs at the same moment.
    await sleep(context.clock, recheckMs * (1 + 2 * context.random.next()), context.signal);
    context.signal.throwIfAborted();
  }
}

async function findBlocker(
  original: Entry,
  previous: WorkflowRun | undefined,
  { client, namespace, clock }: BackfillContext,
): Promise<Blocker | undefined> {
  const { name } = original.workflow.metadata;
  // The Workflow is read first, because its status records a time only after the run exists.
  const entries = recordedEntries(await client.of(workflows).get({ name, namespace }));
  if (entries === undefined) return { description: "the controller to check the edited Workflow" };

  const entry = entries.find(({ status }) => status.id === original.status.id);
  if (entry?.spec.concurrencyPolicy !== "Forbid") return undefined;

  const { items } = await listAll(createSummaryClient(client.transport).of(workflowRuns), {
    namespace,
    ...unfinishedRunsSelector(name),
  });
  const [active] = exclusiveRuns(entry, items).filter((run) => countsFor(name, run));
  if (active !== undefined) return { description: active.metadata.name, runName: active.metadata.name };
  return isScheduleNext(entry, previous, clock.now()) ? { description: "the schedule to start its run" } : undefined;
}
