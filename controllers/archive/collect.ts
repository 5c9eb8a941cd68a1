/** Assembles the archive record of a finished run. */
import { archivedAnnotation } from "#api/archive-state.ts";
import { isBatchDone } from "#api/batches.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, keyOf, type ObjectMeta } from "#api/meta.ts";
import { isTerminal } from "#api/runs.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { ArchiveRecord } from "#archive/port.ts";
import type { Informers } from "#controllers/informers.ts";
import type { ControllerRevision } from "#kube/builtin.ts";
import { isChildOf } from "#workflows/child-meta.ts";
import { maxLevels } from "#workflows/uses.ts";

/** The cached Runs have no script and no environment. The definition in the snapshot or the spec specifies both. */
export function collectRecord(informers: Informers, run: WorkflowRun, snapshot?: ControllerRevision): ArchiveRecord {
  const calledBy = ({ metadata }: WorkflowRun, level: number): WorkflowRun[] =>
    level >= maxLevels
      ? []
      : informers.workflowRuns
          .byIndex("owner", metadata.uid)
          .flatMap((called) => [called, ...calledBy(called, level + 1)]);
  // A user in another namespace can write any UID into an owner reference.
  const own = <T extends KubeObject>(objects: T[]) =>
    objects.filter(({ metadata }) => metadata.namespace === run.metadata.namespace).map(trim);
  const calledRuns = own(calledBy(run, 1));
  const family = [run, ...calledRuns];
  return {
    workflowRun: trim(run),
    ...(snapshot && isChildOf(snapshot, run) && { snapshot: trim(snapshot) }),
    calledRuns,
    runs: own(family.flatMap(({ metadata }) => informers.runs.byIndex("owner", metadata.uid))),
    batches: own(family.flatMap(({ metadata }) => informers.batches.byIndex("owner", metadata.uid))),
    actions: own(
      family.flatMap((target) =>
        informers.workflowActions.byIndex("target", keyOf(target)).filter((action) => actedOn(action, target)),
      ),
    ),
  };
}

/** Excludes the actions on an earlier run that had the same name. */
function actedOn({ metadata, spec, status }: WorkflowAction, { metadata: target }: WorkflowRun): boolean {
  if (spec.workflowRef.uid !== undefined)
    return [spec.workflowRef.uid, status?.resultingWorkflow?.uid].includes(target.uid);
  return (
    Date.parse(status?.completionTime ?? metadata.creationTimestamp ?? "") >= Date.parse(target.creationTimestamp ?? "")
  );
}

/** Whether the record has every child that a status names, and none of its objects will change any more. */
export function isSettled({ workflowRun, calledRuns, runs, batches }: ArchiveRecord): boolean {
  const family = [workflowRun, ...calledRuns];
  const present = new Set([...calledRuns, ...runs, ...batches].map(({ metadata }) => metadata.name));
  // A step without an exit code can name a Run that was never created. A job that a Retry kept can name a deleted child.
  const expected =
    (workflowRun.status?.attempt ?? 1) > 1
      ? []
      : family
          .flatMap(({ status }) => Object.values(status?.jobs ?? {}))
          .flatMap(({ phase, workflowRunName, batchName, steps = [] }) => [
            phase === "Succeeded" ? (workflowRunName ?? batchName) : undefined,
            ...steps
              .flatMap((step) => step.steps ?? [step])
              .map((step) => (step.exitCode === undefined ? undefined : step.runName)),
          ]);
  return (
    expected.every((name) => name === undefined || present.has(name)) &&
    family.every(({ status }) => hasEnded(status?.phase) && !status?.appliedActions?.length) &&
    runs.every(({ status }) => isTerminal(status?.phase)) &&
    batches.every(isBatchDone)
  );
}

/** Removes the metadata that only has a meaning in the cluster. */
function trim<T extends KubeObject>(object: T): T {
  const all: ObjectMeta & { managedFields?: unknown } = object.metadata;
  const {
    managedFields: _fields,
    finalizers: _finalizers,
    deletionTimestamp: _time,
    deletionGracePeriodSeconds: _grace,
    ...metadata
  } = all;
  const {
    [archivedAnnotation]: _mark,
    "kubectl.kubernetes.io/last-applied-configuration": _applied,
    ...annotations
  } = all.annotations ?? {};
  return { ...object, metadata: { ...metadata, ...(all.annotations && { annotations }) } };
}
