import { hasArchiveFinalizer } from "#api/archive/state.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { workflowActionMachine } from "#machines/workflow-action/machine.ts";
import { parseTime } from "#util/time.ts";
import { isPlaceholder } from "#workflows/runs/restored-run.ts";

export interface ObservedArchive {
  readonly action: WorkflowAction;
  /** The archived run with the name and UID that the action specifies. */
  readonly archived: WorkflowRun | undefined;
  /** The run that has this name in the cluster. */
  readonly live: WorkflowRun | undefined;
  readonly now: number;
}

export const archiveObservers: Observers<typeof workflowActionMachine, ObservedArchive> = {
  ARCHIVE_SEEN({ action, archived, live, now }) {
    const { name, uid: wantedUid = "" } = action.spec.workflowRef;
    const holder = live && {
      uid: live.metadata.uid,
      isPlaceholder: isPlaceholder(live),
      restoredFrom: live.status?.restoredFrom?.uid,
      deletedAt: parseTime(live.metadata.deletionTimestamp),
    };
    const isAboutToBeArchived = live?.metadata.uid === wantedUid && hasArchiveFinalizer(live);
    return { name, wantedUid, isArchived: archived !== undefined || isAboutToBeArchived, holder, now };
  },
};

interface Rejection {
  readonly message: string;
  readonly now: number;
}

export const rejectionObservers: Observers<typeof workflowActionMachine, Rejection> = {
  RUN_REFUSED: ({ message, now }) => ({ message, now }),
};
