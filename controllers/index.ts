import { keyOf } from "#api/meta.ts";
import type { Controller } from "#kube/controller.ts";
import type { Cancel } from "#system/ports.ts";
import type { ControllerAddOn } from "./add-on.ts";
import { type Archiver, type ArchiveSettings, createArchiver } from "./archive/controller.ts";
import { trackArchiveIdentity } from "./archive/identity.ts";
import { DeletionTracker } from "./decision-log/deletions.ts";
import { logChanges } from "./decision-log/watch.ts";
import { type ControllerDeps, createInformers, type Informers, startInformers } from "./informers.ts";
import { createPersistentWorkspace } from "./persistent-workspace/index.ts";
import { createRetention } from "./retention/controller.ts";
import type { RetentionSettings } from "./retention/plan.ts";
import { createRunRecovery } from "./run-recovery/index.ts";
import { createRuntimePool, type PoolSettings } from "./runtime-pool/index.ts";
import { createBatchTtl, createRunTtl, createSnapshotTtl, createWorkflowRunTtl } from "./ttl/index.ts";
import { type ActionSettings, createWorkflowActionController } from "./workflow-action/index.ts";
import { createWorkflowExec } from "./workflow-exec/controller.ts";
import { createWorkflowRestore } from "./workflow-restore/controller.ts";
import { createWorkflowResult } from "./workflow-result/controller.ts";
import { createWorkflowRunController, type WorkflowSettings } from "./workflow-run/index.ts";
import { useStepRunners } from "./workflow-run/step/runners.ts";
import { createWorkflowSchedule } from "./workflow-schedule/controller.ts";
import { createWorkflowTemplate } from "./workflow-template/index.ts";

export interface ControllerSettings {
  readonly addOns: readonly ControllerAddOn[];
  readonly pool: PoolSettings;
  readonly workflow: WorkflowSettings;
  readonly actions: ActionSettings;
  readonly archive?: ArchiveSettings | undefined;
  /** Absent if finished work is kept until it is deleted or its TTL expires. */
  readonly retention?: RetentionSettings | undefined;
  /** The interval between resyncs, in milliseconds. Defaults to 10 minutes. 0 turns them off. */
  readonly resyncMs?: number;
}

export interface Controllers {
  /** Resolves when all caches have synced and the controllers are running. */
  start(signal: AbortSignal): Promise<void>;
  /** Stops accepting work and waits for the running passes. */
  stop(): Promise<void>;
  /**
   * Reconciles the unfinished objects again. This changes nothing unless a controller has missed an event or a
   * deadline.
   */
  resync(): void;
  readonly all: readonly Controller[];
  readonly informers: Informers;
  readonly archiver: Archiver;
}

/** Creates all controllers of the `controller` process, which share one set of caches. */
export function createControllers(ports: ControllerDeps, settings: ControllerSettings): Controllers {
  for (const { stepRunners } of settings.addOns) useStepRunners(stepRunners);

  const base = { ...ports, deletions: new DeletionTracker() };
  const informers = createInformers(base);
  logChanges(base.logger, informers, base.deletions);
  const identity = trackArchiveIdentity(base, informers, settings.pool);
  const archiver = createArchiver(base, informers, identity, {
    ...settings.archive,
    onTurnedOff() {
      for (const runtime of informers.runtimes.values()) pools.enqueue(keyOf(runtime));
    },
  });
  const deps = { ...base, archiver };
  const hasContainers = settings.pool.cluster !== undefined;
  const workspaces = createPersistentWorkspace(deps, informers, hasContainers);
  const pool = {
    ...settings.pool,
    get hasArchive() {
      return identity.hasArchive();
    },
  };
  const pools = createRuntimePool(deps, informers, pool, workspaces.onPodRejected);
  const all = [
    pools,
    createRunRecovery(deps, informers),
    ...settings.addOns.flatMap((addOn) => addOn.createController?.(deps, informers, settings.pool.cluster) ?? []),
    workspaces,
    createWorkflowRunController(deps, informers, { ...settings.workflow, hasContainers }),
    createWorkflowActionController(deps, informers, settings.actions),
    createWorkflowRestore(deps, informers),
    createWorkflowTemplate(deps, informers),
    createWorkflowSchedule(deps, informers, settings.retention),
    createWorkflowResult(deps, informers),
    createWorkflowExec(deps, informers),
    createRunTtl(deps, informers),
    createSnapshotTtl(deps, informers),
    createBatchTtl(deps, informers),
    createWorkflowRunTtl(deps, informers, deps.archive && settings.archive?.clusterRetentionSeconds),
    ...(settings.retention ? [createRetention(deps, informers, settings.retention)] : []),
    ...archiver.controllers,
  ];
  const { resyncMs = 600_000 } = settings;
  let cancelResync: Cancel | undefined;

  function resync(): void {
    for (const controller of all) controller.resync();
  }

  function scheduleResync(): void {
    cancelResync = deps.clock.after(resyncMs, () => {
      resync();
      scheduleResync();
    });
  }

  return {
    resync,
    all,
    informers,
    archiver,
    async start(signal) {
      await startInformers(informers, signal);
      await identity.load(signal);
      for (const controller of all) controller.start(signal);
      if (resyncMs > 0 && !signal.aborted) scheduleResync();

      signal.addEventListener("abort", () => cancelResync?.(), { once: true });
    },
    async stop() {
      cancelResync?.();
      await Promise.all(all.map((controller) => controller.stop()));
    },
  };
}
