import type { ControllerDeps } from "#controllers/informers.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { after, done, type Outcome, retry } from "#kube/outcome.ts";
import type { IdentityTracker } from "./identity.ts";

export interface Maintenance {
  readonly controller: Controller;
  /** False if the last check failed. */
  isUp(): boolean;
  /** Requests an early check. */
  check(): void;
}

export interface MaintenanceOptions {
  readonly retentionSeconds: number | undefined;
  /** Returns the runs whose records must not expire now. */
  readonly keptUids: () => readonly string[];
  readonly onRecovery: () => void;
  /** Called when an operator has confirmed that the cluster no longer has an archive. */
  readonly onTurnedOff: () => void;
}

const intervalMs = 30_000;
/** The number of runs that one transaction deletes. */
const batchSize = 100;

/**
 * Verifies the identity of the database, and deletes expired records. The deletion also checks that the database accepts writes, so
 * it runs even if nothing expires.
 */
export function createMaintenance(
  deps: ControllerDeps,
  identity: IdentityTracker,
  { retentionSeconds, keptUids, onRecovery, onTurnedOff }: MaintenanceOptions,
): Maintenance {
  const controller = createController({ name: "archive-maintenance", reconcile, maxDelayMs: 10_000, ...deps });
  const check = () => controller.enqueue("database");
  let isUp = true;

  async function reconcile(): Promise<Outcome> {
    if (!identity.hasArchive()) return done;
    try {
      const expected = await identity.verify();
      if (deps.archive === undefined) {
        onTurnedOff();
        return done;
      }
      const finishedBefore =
        retentionSeconds === undefined ? 0 : Math.floor(deps.clock.now() - retentionSeconds * 1000);
      // After a failure, delete a single run, in case a batch of very large runs exceeded the statement timeout.
      const limit = isUp ? batchSize : 1;
      const deleted = await deps.archive.expire(finishedBefore, limit, keptUids(), expected);
      if (!isUp) onRecovery();
      isUp = true;
      return after(deleted < limit ? intervalMs : 0, "archive retention");
    } catch (error) {
      isUp = false;
      return retry(error);
    }
  }

  check();
  return { controller, isUp: () => isUp, check };
}
