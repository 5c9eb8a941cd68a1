import { objectKey } from "#api/meta.ts";
import type { ReindexCursor } from "#archive/port.ts";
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
/** Leaves time for other work between the pages of a reindex. */
const reindexPauseMs = 100;

/**
 * Verifies the identity of the database, and deletes expired records. The deletion also checks that the database
 * accepts writes, so it runs even if nothing expires. After each start, also adds the search terms that the stored
 * records from before release 0.4.0 lack.
 */
export function createMaintenance(
  deps: ControllerDeps,
  identity: IdentityTracker,
  { retentionSeconds, keptUids, onRecovery, onTurnedOff }: MaintenanceOptions,
): Maintenance {
  const controller = createController({ name: "archive-maintenance", reconcile, maxDelayMs: 10_000, ...deps });
  const check = () => controller.enqueue("database");
  let isUp = true;
  let isReindexRequested = false;
  let cursor: ReindexCursor | undefined;

  function reconcile(key: string): Promise<Outcome> {
    return key === "terms" ? reindex().catch(retry) : expire();
  }

  async function reindex(): Promise<Outcome> {
    const result = await deps.archive?.reindex(cursor, batchSize, await identity.expected());
    if (result?.updated) deps.logger.info("updated the search terms of archived runs", { runs: result.updated });

    cursor = result?.next;
    return cursor === undefined ? done : after(reindexPauseMs, "more archived runs to check");
  }

  async function expire(): Promise<Outcome> {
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
      for (const { namespace, name, uid } of deleted) {
        const reason = `it finished more than ${retentionSeconds}s ago (archive.retention)`;
        deps.logger.info("deleted from the archive", {
          kind: "WorkflowRun",
          key: objectKey(namespace, name),
          uid,
          reason,
        });
      }

      if (!isUp) onRecovery();

      isUp = true;
      if (!isReindexRequested) controller.enqueue("terms");

      isReindexRequested = true;
      return after(deleted.length < limit ? intervalMs : 0, "archive retention");
    } catch (error) {
      isUp = false;
      return retry(error);
    }
  }

  check();
  return { controller, isUp: () => isUp, check };
}
