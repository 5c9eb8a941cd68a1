/** Loads new code while its predecessor serves, or in the predecessor's slot if the Runtime stays full. */
import {
  fitsInSlotOf,
  freeCapacity,
  loadLimitMessage,
  loadLimitMs,
  slotWaitMs,
  staysFull,
  waitsForSlot,
} from "#api/functions/handover.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { capacityOf } from "#api/runtimes/spec.ts";
import { listAll } from "#kube/client.ts";
import type { ClientContext } from "#sdk/context.ts";
import { sleep } from "#system/ports.ts";
import { ifVisible } from "./manage.ts";
import type { Predecessor } from "./predecessor.ts";
import { FunctionNotReadyError } from "./rollout.ts";

interface Successor<T> {
  /** The name of the function. */
  readonly name: string;
  /** Waits until the code has loaded. @throws the signal's reason */
  load(signal: AbortSignal): Promise<T>;
  listRuns(): Promise<readonly Run[]>;
}

interface LoadOptions {
  readonly warn: (text: string) => void;
  readonly signal: AbortSignal | undefined;
}

/** Waits for new code to load. If this fails, the caller must restore the predecessor. */
export async function loadBeside<T>(
  predecessor: Predecessor,
  successor: Successor<T>,
  { warn, signal }: LoadOptions,
  context: ClientContext,
): Promise<T> {
  const ended = new AbortController();
  const overdue = new AbortController();

  async function handOverSlot(): Promise<void> {
    const waiting = await untilSlotIsNeeded(predecessor, successor, { warn, signal: ended.signal }, context);
    if (waiting === undefined) return;

    warn(
      `Runtime ${waiting.spec.runtime} has no free slot, so the previous code stops while the new code loads. It is restored if the new code fails.`,
    );
    await predecessor.stop();

    const { runtime } = waiting.spec;
    const giveUp = (message: string) => overdue.abort(new FunctionNotReadyError(successor.name, message));
    await sleep(context.clock, slotWaitMs, ended.signal);
    if (!ended.signal.aborted && (await hasNoSlot(successor))) {
      return giveUp(
        `the new code did not get the slot that the previous code freed. Deploy again, or add capacity to Runtime ${runtime}.`,
      );
    }

    await sleep(context.clock, loadLimitMs(waiting.spec) - slotWaitMs, ended.signal);
    giveUp(loadLimitMessage(waiting.spec));
  }

  // The code can still get another slot, so an error here must not end the wait.
  const handover = handOverSlot().catch(() => {});
  try {
    return await successor.load(signal === undefined ? overdue.signal : AbortSignal.any([signal, overdue.signal]));
  } finally {
    ended.abort();
    await handover;
  }
}

/** After a failed request, this returns false, and the limit for loading still applies. */
async function hasNoSlot({ listRuns }: Successor<unknown>): Promise<boolean> {
  const active = (await listRuns().catch(() => [])).filter(({ status }) => !isTerminal(status?.phase));
  return active.length > 0 && active.every(({ status }) => status?.phase === "Pending");
}

/** Returns a Run that can start only in the predecessor's slot, or undefined if the signal is aborted first. */
async function untilSlotIsNeeded(
  predecessor: Predecessor,
  { name, listRuns }: Successor<unknown>,
  { warn, signal }: LoadOptions & { readonly signal: AbortSignal },
  context: ClientContext,
): Promise<Run | undefined> {
  let hasWarned = false;
  for (;;) {
    await sleep(context.clock, slotWaitMs, signal);
    if (signal.aborted) return undefined;

    // After a failed request, the next round tries again.
    const own = await listRuns().catch(() => []);
    const waiting = own.find(waitsForSlot);
    if (waiting === undefined) continue;

    const isNeeded = await needsSlotOf(predecessor, waiting, own, context).catch(() => false);
    if (isNeeded) return signal.aborted ? undefined : waiting;

    if (!hasWarned) {
      warn(
        `the new code is waiting for a free slot of Runtime ${waiting.spec.runtime}, and the previous code keeps serving. To free a slot, end another Run, add capacity, or delete function ${name}, which interrupts its calls.`,
      );
    }

    hasWarned = true;
  }
}

/** A Role may allow only the function's own Runs. The Runtime is then assumed to stay full. */
async function needsSlotOf(
  predecessor: Predecessor,
  waiting: Run,
  own: readonly Run[],
  { client, namespace }: ClientContext,
): Promise<boolean> {
  const { runtime: name } = waiting.spec;
  if (name !== predecessor.spec.runtime) return false;

  const [runtime, list] = await Promise.all([
    ifVisible(client.of(runtimes).get({ name, namespace })),
    ifVisible(listAll(client.of(runs), { namespace, fieldSelector: `spec.runtime=${name}` })),
  ]);
  const active = list?.items.filter(({ status }) => !isTerminal(status?.phase)) ?? [];
  const others = active.filter((run) => !predecessor.includes(run));
  const unrelated = others.filter((run) => !own.some(({ metadata }) => metadata.uid === run.metadata.uid));
  if (!staysFull(runtime, waiting, predecessor.spec, unrelated)) return false;
  if (runtime === undefined || list === undefined) return fitsInSlotOf(waiting.spec, predecessor.spec);

  const podOf = ({ status }: Run) => status?.assignedPodUID;
  const pods = active.filter(predecessor.includes).flatMap((run) => podOf(run) ?? []);
  return pods.some((pod) => {
    const staying = others.filter((run) => podOf(run) === pod);
    return fitsInSlotOf(waiting.spec, predecessor.spec, freeCapacity(capacityOf(runtime.spec) ?? {}, staying));
  });
}
