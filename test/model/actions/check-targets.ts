/** Combines each action with each state of its run, by "Retry an archived run" in docs/concepts/archive.md. */
import { expect } from "vitest";
import { archiveFinalizer } from "#api/archive/state.ts";
import { type WorkflowAction, workflowActionVerbs } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isTarget, needsArchive, targetObservers } from "#controllers/workflow-action/observe-target.ts";
import { archiveObservers } from "#controllers/workflow-restore/observe-archive.ts";
import { timestamp } from "#util/time.ts";
import { findRejection } from "#workflows/actions/rejection.ts";

const now = Date.UTC(2030, 0, 1);
const runWith = (uid: string, more: object = {}): WorkflowRun => ({ metadata: { name: "ci", uid, ...more }, spec: {} });
const deletion = { deletionTimestamp: timestamp(now - 1000) };

const runs = [
  undefined,
  ...["first", "second"].flatMap((uid) => [
    runWith(uid),
    runWith(uid, deletion),
    runWith(uid, { ...deletion, finalizers: ["example.com/other", archiveFinalizer] }),
  ]),
];

const actions = workflowActionVerbs.flatMap((action): WorkflowAction[] => {
  const metadata = { name: "act", uid: "act" };
  const pinned = { metadata, spec: { action, workflowRef: { name: "ci", uid: "first" } } };
  const status = { phase: "Pending", resultingWorkflow: { name: "ci", uid: "second" } } as const;
  const byName = { metadata, spec: { action, workflowRef: { name: "ci" } } };
  return [byName, { ...byName, status: { phase: "Pending", targetUID: "first" } }, pinned, { ...pinned, status }];
});

export function checkTargets(): void {
  for (const action of actions) for (const run of runs) checkTarget(action, run);
}

function checkTarget(action: WorkflowAction, run: WorkflowRun | undefined): void {
  const { spec, status } = action;
  const uid = status?.resultingWorkflow?.uid ?? status?.targetUID ?? spec.workflowRef.uid ?? run?.metadata.uid;
  const exists = run !== undefined && run.metadata.uid === uid && !run.metadata.deletionTimestamp;
  const mayBeArchived = !exists && ["Retry", "Skip"].includes(spec.action) && !!spec.workflowRef.uid && !status;

  const reasonWith = (hasArchive: boolean) => findRejection(targetObservers, { action, run, hasArchive, now })?.reason;
  const where = JSON.stringify({ action, run });
  expect([isTarget(action, run), needsArchive(action, run), reasonWith(false), reasonWith(true)], where).toEqual([
    exists,
    mayBeArchived,
    exists ? undefined : "WorkflowNotFound",
    exists || mayBeArchived ? undefined : "WorkflowNotFound",
  ]);
  if (!mayBeArchived) return;

  // A deleted run reaches the archive late, but before its finalizer is removed.
  const isOnItsWay = run?.metadata.uid === "first" && run.metadata.finalizers !== undefined;
  const collision = run && !run.metadata.deletionTimestamp ? "NameCollision" : undefined;
  const reasons = [runWith("first"), undefined].map(
    (archived) => findRejection(archiveObservers, { action, archived, live: run, now })?.reason,
  );
  expect(reasons, where).toEqual([collision, isOnItsWay ? undefined : "WorkflowNotFound"]);
}
