/**
 * Performs the API requests that follow from the stored status of a WorkflowRun. It creates, cancels and deletes the
 * run's children, and never writes a status. Every request is idempotent, so the next reconcile repairs a crash.
 *
 * There are two kinds of request:
 * - A statechart emits an *effect* when a job or step needs a child. This file performs the effects.
 * - A *follow-up* releases a child that no job or step needs any more. See perform-follow-ups.ts.
 *
 * The effects of one job run in order. Different jobs and the follow-ups run concurrently.
 */
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { workspaceDueTime } from "#machines/job/retry.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import { childWorkspace, keptFiles } from "#workflows/children/workspace.ts";
import { childKinds } from "../job/child-kinds.ts";
import { type JobContext, storedJobContext } from "../job/context.ts";
import { planJobPod } from "../job/pod.ts";
import { ownWorkspace, runtimeNameOf } from "../job/workspace.ts";
import type { ObservedState } from "../run/context.ts";
import type { Effect } from "../run/effects.ts";
import { buildRun } from "../step/build-run.ts";
import { mustStop } from "../step/cleanup.ts";
import { findStep } from "../step/context.ts";
import { neverClaimed } from "../step/observe-script.ts";
import { earlierRunsIn } from "./follow-ups.ts";
import { performFollowUps } from "./perform-follow-ups.ts";
import {
  cancel,
  create,
  deleteUnclaimed,
  type EffectScope,
  type EffectsOptions,
  recordRejection,
  setSave,
  stored,
} from "./requests.ts";

async function perform(scope: EffectScope, effect: Effect): Promise<void> {
  switch (effect.type) {
    // The run copies its Workflow and Actions before it starts.
    case "createSnapshot":
      return scope.options.freeze(scope.observed.run, effect.name);

    // A job with steps has a workspace. Any other job has one child: a called WorkflowRun or a Batch.
    case "createWorkspace":
      return createWorkspace(scope, effect);
    case "saveWorkspace":
      return saveWorkspace(scope, effect);
    case "createChild":
      return createChild(scope, effect);

    // A step is a Run.
    case "createRun":
      return createRun(scope, effect);
    case "deleteRun":
      return deleteRun(scope, effect);
    case "cancelRun":
      return cancelRun(scope, effect);

    default:
      effect satisfies never;
  }
}

export interface Effects {
  /** Performs one effect of a reconcile. @throws if the effect cannot be performed now. A rejection is not an error. */
  perform(effect: Effect, observed: ObservedState): Promise<void>;
  /** Performs the follow-ups for any status, including a status that was stored before a crash. */
  follow(observed: ObservedState, status: WorkflowRunStatus): Promise<void>;
  /** The WorkflowRun with the status that this reconcile has stored. */
  stored(observed: ObservedState): WorkflowRun;
}

export function createEffects(deps: ControllerDeps, informers: Informers, options: EffectsOptions): Effects {
  return {
    perform: (effect, observed) => perform({ deps, informers, options, observed }, effect),
    follow: (observed, status) => performFollowUps({ deps, informers, options, observed }, status),
    stored: (observed) => stored({ informers, observed }),
  };
}

type EffectOf<Type extends Effect["type"]> = Extract<Effect, { type: Type }>;

async function createWorkspace(scope: EffectScope, effect: EffectOf<"createWorkspace">): Promise<void> {
  const context = findJob(scope, effect.job);
  if (context === undefined || !context.hasPassed(workspaceDueTime(context.jobStatus))) return;

  const runtime = runtimeNameOf(context);
  if (!runtime.ok) return;

  const owner = scope.observed.run;
  const { attempt, collision } = effect;
  const { savedFiles: archive, opened } = context.jobStatus;
  const job = { id: effect.job, runsOn: runtime.value };
  const input = { owner, job, jobAttempt: attempt, collision, opened, archive };
  const planned = archive === undefined ? planJobPod(context, runtime.value) : ({ ok: true, pod: undefined } as const);
  const pod = planned.ok ? planned.pod : undefined;
  const workspace = childWorkspace({ ...input, pod });
  const { name } = workspace.metadata;

  // The Runtime has changed since the job was checked.
  if (!planned.ok) return recordRejection(scope, name, planned.message);

  // Runs refer to a workspace by name, so a pending Run of an earlier attempt would start in the restored files.
  // The follow-up that cancels the Run is concurrent, and can fail. It also misses a Run that is not cached yet.
  if (archive !== undefined && keptFiles(context.jobStatus) !== undefined) {
    const children = await listChildRuns(scope, effect.job);
    for (const run of earlierRunsIn(children, name, attempt)) await cancel(scope, run);
  }

  const client = scope.deps.client.of(persistentWorkspaces);
  const result = await create(scope, workspace, client, scope.informers.workspaces);
  if (result !== "exists") return;

  // A child Run must never refer to another owner's workspace, so the remaining effects wait for the next reconcile.
  const existing = await ignoreNotFound(client.get({ namespace: owner.metadata.namespace, name }));
  if (existing !== undefined && !isChildOf(existing, owner)) {
    throw new Error(`a PersistentWorkspace named ${name} has a different owner`);
  }
}

async function saveWorkspace(scope: EffectScope, effect: EffectOf<"saveWorkspace">): Promise<void> {
  const context = findJob(scope, effect.job);
  const workspace = context && ownWorkspace(context);
  return workspace && setSave(scope, workspace, true);
}

async function createChild(scope: EffectScope, effect: EffectOf<"createChild">): Promise<void> {
  const context = findJob(scope, effect.job);
  const kind = context && childKinds[context.job.work.kind];
  if (context === undefined || kind === undefined) return;

  const built = kind.build(context, context.job.work, context.jobStatus);
  if (built.ok) await create(scope, built.child, scope.deps.client.of(kind.resource), kind.informer(scope.informers));
  else recordRejection(scope, effect.name, built.message);
}

async function createRun(scope: EffectScope, effect: EffectOf<"createRun">): Promise<void> {
  const context = findJob(scope, effect.job);
  const step = context && findStep(context, effect.step, effect.parent);

  // The reconcile that started the step can also have stopped its job, for example through fail-fast.
  if (step === undefined || mustStop(step)) return;

  // Building fails if the Runtime or the job's artifacts have changed since the step was checked.
  const built = buildRun(step);
  if (built.ok) await create(scope, built.run, scope.deps.client.of(runs), scope.informers.runs);
  else if (built.reason !== "RuntimeNotFound") recordRejection(scope, effect.runName, built.message);
}

async function deleteRun(scope: EffectScope, { runName }: EffectOf<"deleteRun">): Promise<void> {
  const run = await readChildRun(scope, runName);
  if (run !== undefined && neverClaimed(run)) await deleteUnclaimed(scope, run);
}

async function cancelRun(scope: EffectScope, { runName }: EffectOf<"cancelRun">): Promise<void> {
  const run = await readChildRun(scope, runName);
  if (run !== undefined) await cancel(scope, run);
}

/** Children are built from the status that was just stored. */
function findJob(scope: EffectScope, id: string): JobContext | undefined {
  return storedJobContext({ ...scope.observed, run: stored(scope), ...reconcileTime(scope.deps.clock.now()) }, id);
}

async function readChildRun({ deps, observed: { run: owner } }: EffectScope, name: string): Promise<Run | undefined> {
  const run = await ignoreNotFound(deps.client.of(runs).get({ namespace: owner.metadata.namespace, name }));
  return run !== undefined && isChildOf(run, owner) ? run : undefined;
}

async function listChildRuns({ deps, observed: { run: owner } }: EffectScope, job: string): Promise<Run[]> {
  const { namespace, uid } = owner.metadata;
  const labelSelector = `${labels.workflowRunUID}=${uid},${labels.job}=${job}`;
  const { items } = await deps.client.of(runs).list({ namespace, labelSelector });
  return items.filter((run) => isChildOf(run, owner));
}
