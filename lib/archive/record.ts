/** Derives values from archive records. */
import { kindRecords } from "#api/kind-records.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { runUidOf } from "#stores/location.ts";
import type { ArchiveRecord } from "./port.ts";

/** Adds the objects that only the earlier record has, such as WorkflowActions that have expired since. */
export function mergeRecords(earlier: ArchiveRecord | undefined, later: ArchiveRecord): ArchiveRecord {
  if (earlier === undefined) return later;
  return {
    ...earlier,
    ...later,
    calledRuns: union(earlier.calledRuns, later.calledRuns),
    runs: union(earlier.runs, later.runs),
    batches: union(earlier.batches, later.batches),
    actions: union(earlier.actions, later.actions),
  };
}

const union = <T extends KubeObject>(earlier: readonly T[], later: readonly T[]): T[] => [
  ...new Map([...earlier, ...later].map((object) => [object.metadata.uid, object])).values(),
];

export function summaryOf(run: WorkflowRun): WorkflowRun {
  const { jobs: _jobs, caller: _caller, ...spec } = run.spec;
  const { jobs: _results, history: _history, ...status } = run.status ?? { phase: "Pending" };
  return { ...run, spec, status };
}

/** Returns the objects that the archive can find individually, with their kinds. */
export const membersOf = ({ workflowRun, calledRuns, runs, batches }: ArchiveRecord) => [
  ...[workflowRun, ...calledRuns].map((object) => ({ kind: kindRecords.workflowruns, object })),
  ...runs.map((object) => ({ kind: kindRecords.runs, object })),
  ...batches.map((object) => ({ kind: kindRecords.batches, object })),
];

/** Returns the store entries that the sweep must keep. Workflows cannot refer to uploads. */
export const entriesOf = (record: ArchiveRecord): string[] =>
  membersOf(record).flatMap(({ kind: { storedReferences }, object }) => {
    const { entry, artifacts = [] } = storedReferences === "none" ? {} : storedReferences(object);
    return [entry, ...artifacts.map((ref) => ref && runUidOf(ref))].filter((each) => each !== undefined);
  });
