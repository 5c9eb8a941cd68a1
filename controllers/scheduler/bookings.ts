import type { Run } from "#api/kinds/run.ts";
import { objectKey } from "#api/meta.ts";
import { restoreBytesOf } from "#api/workspaces/disk-space.ts";
import { jsonEqual } from "#util/json.ts";
import { DueSet } from "./due-set.ts";
import type { Ledger } from "./ledger.ts";
import type { Objects, Times } from "./objects.ts";
import type { WriteResult } from "./pending-write.ts";
import { type BookingPlan, type NextRun, planBooking } from "./policies/booking.ts";
import { pendingAction } from "./policies/pending.ts";
import type { Workload } from "./workload.ts";

export interface BookingListener {
  capacityFreed(podKey: string): void;
  /** {@link Bookings.queued} returns something else for this Run than before. */
  bookingRoleChanged(runUID: string): void;
}

interface WorkspaceState {
  /** The unfinished Runs by UID, in the order of their arrival. */
  readonly runs: Map<string, { readonly run: Workload; readonly object: Run }>;
  plan: BookingPlan;
  /** The Run to which the plan's booking role applies, and its form in the queue. */
  next?: { readonly run: Workload; readonly queued: Workload | undefined } | undefined;
  /** A nomination that the cache does not show yet. Once it is written, `replaces` is the Run's previous version. */
  assumed?: { readonly runUID: string; readonly podUID: string; readonly replaces?: string | undefined } | undefined;
}

const workspaceKeyOf = ({ namespace, workspace = "" }: Workload): string => objectKey(namespace, workspace);

/**
 * Keeps capacity for the next Run of each workspace, from the choice of its Pod until its sequence of Runs ends or
 * pauses. Otherwise, every gap between two Runs would bind another workspace to the same Pod. `policies/booking.ts` has
 * the rules.
 */
export class Bookings {
  readonly #objects: Objects;
  readonly #ledger: Ledger;
  readonly #times: Times;
  readonly #listener: BookingListener;
  /** The workspaces that have a Run or a booking, or wait for their Pod to be observed, by key. */
  readonly #states = new Map<string, WorkspaceState>();
  /** The keys of the workspaces whose plans depend on each Pod. */
  readonly #byPod = new Map<string, Set<string>>();
  readonly #due = new DueSet();

  constructor(objects: Objects, ledger: Ledger, times: Times, listener: BookingListener) {
    this.#objects = objects;
    this.#ledger = ledger;
    this.#times = times;
    this.#listener = listener;
  }

  /**
   * Returns a Pending Run with its booking role, or undefined if the Run only waits for the binding that it has
   * nominated.
   */
  queued(run: Workload): Workload | undefined {
    const next = this.#stateOf(run)?.next;
    return next?.run === run ? next.queued : run;
  }

  /** Call this after the ledger has recorded the change. */
  runChanged(run: Workload, object: Run): void {
    if (run.workspace === undefined) return;

    const state = this.#stateOf(run) ?? { runs: new Map(), plan: {} };
    state.runs.set(run.uid, { run, object });
    this.#states.set(workspaceKeyOf(run), state);
    this.refresh(workspaceKeyOf(run));
  }

  runLeft(run: Workload): void {
    if (this.#stateOf(run)?.runs.delete(run.uid)) this.refresh(workspaceKeyOf(run));
  }

  podChanged(podKey: string): void {
    for (const key of [...(this.#byPod.get(podKey) ?? [])]) this.refresh(key);
  }

  /** Books a Pod from the moment of the decision, before the nomination is written. */
  assume(run: Workload, podUID: string): void {
    const state = this.#stateOf(run);
    if (state === undefined) return;

    state.assumed = { runUID: run.uid, podUID };
    this.refresh(workspaceKeyOf(run));
  }

  /** Records the outcome of a nomination or an assignment. */
  writeFinished(run: Workload, outcome: WriteResult): void {
    const state = this.#stateOf(run);
    if (state === undefined) return;
    if (state.assumed?.runUID === run.uid)
      state.assumed = outcome.kind === "unseen" ? { ...state.assumed, replaces: outcome.version } : undefined;

    this.refresh(workspaceKeyOf(run));
  }

  nextDue(): number | undefined {
    return this.#due.next();
  }

  refreshDue(now: number): void {
    for (let key = this.#due.take(now); key !== undefined; key = this.#due.take(now)) this.refresh(key);
  }

  /** Derives the booking of a workspace from the current objects. */
  refresh(key: string): void {
    const state: WorkspaceState = this.#states.get(key) ?? { runs: new Map(), plan: {} };
    const old = state.plan;
    const next = this.#nextRun(state);
    const plan = planBooking({
      workspace: this.#objects.workspace(key),
      next,
      grant: old.grant,
      now: this.#times.monotonic(),
      podState: (podKey) => this.#ledger.podState(podKey),
    });
    state.plan = plan;
    if (state.runs.size === 0 && plan.booking === undefined && plan.podKey === undefined) this.#states.delete(key);
    else this.#states.set(key, state);
    if (plan.due === undefined) this.#due.delete(key);
    else this.#due.set(key, plan.due);

    this.#index(key, old.podKey, plan.podKey);
    this.#rebook(key, old, plan);

    const previous = state.next?.run;
    const hasSameRole = old.bookingRole === plan.bookingRole && old.acceptsOutdatedPod === plan.acceptsOutdatedPod;
    if (previous === next?.run && hasSameRole) return;

    state.next = next && { run: next.run, queued: this.#withBookingRole(next.run, plan) };
    if (previous !== undefined && old.bookingRole !== undefined) this.#listener.bookingRoleChanged(previous.uid);
    if (next !== undefined && plan.bookingRole !== undefined) this.#listener.bookingRoleChanged(next.run.uid);
  }

  #stateOf(run: Workload): WorkspaceState | undefined {
    return run.workspace === undefined ? undefined : this.#states.get(workspaceKeyOf(run));
  }

  #nextRun({ runs, assumed }: WorkspaceState): NextRun | undefined {
    const now = this.#times.now();
    for (const { run, object } of runs.values()) {
      const isCharged = this.#ledger.isCharged(run.uid);
      const action = pendingAction(object, now);
      if (!isCharged && action.kind !== "place" && action.kind !== "sleep") continue;

      const version = object.metadata.resourceVersion;
      const isAssumed = assumed?.runUID === run.uid && (assumed.replaces ?? version) === version;
      return {
        run,
        isCharged,
        backoffMs: action.kind === "sleep" ? action.until - now : 0,
        ageMs: now - run.createdAt,
        nominatedPodUID: isAssumed ? assumed.podUID : object.status?.nominatedPodUID,
      };
    }

    return undefined;
  }

  #withBookingRole(run: Workload, { bookingRole, acceptsOutdatedPod = false }: BookingPlan): Workload | undefined {
    if (bookingRole === undefined) return run;
    if (bookingRole === "nominated") return undefined;
    if (bookingRole !== "first") return { ...run, bookingRole };

    const first = { ...run, workspace: undefined, bookingRole, acceptsOutdatedPod };
    const workspace = this.#objects.workspace(workspaceKeyOf(run));
    if (workspace?.spec.restoreFrom === undefined) return first;

    const diskBytes = (run.diskBytes ?? 0) + restoreBytesOf(workspace);
    // A sequence that had to leave its Pod comes before new work of its priority.
    const priority = run.group === "" ? run.priority : run.priority + 0.5;
    return { ...first, usesStore: true, priority, diskBytes };
  }

  #rebook(key: string, { booking: old }: BookingPlan, { booking }: BookingPlan): void {
    if (jsonEqual(old, booking)) return;
    if (old !== undefined) this.#ledger.unbook(key, old);
    if (booking !== undefined) this.#ledger.book(key, booking);
    if (old !== undefined) this.#listener.capacityFreed(old.podKey);
  }

  #index(key: string, oldPod: string | undefined, pod: string | undefined): void {
    if (oldPod === pod) return;
    if (pod !== undefined) this.#byPod.set(pod, (this.#byPod.get(pod) ?? new Set<string>()).add(key));
    if (oldPod === undefined) return;

    const keys = this.#byPod.get(oldPod);
    keys?.delete(key);
    if (keys?.size === 0) this.#byPod.delete(oldPod);
  }
}
