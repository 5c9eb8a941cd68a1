import { emit, type SnapshotFrom, setup } from "xstate";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { MachineTypes } from "../lib/meta.ts";
import { remember } from "../lib/write.ts";

/** The part of a job's status that this statechart changes. */
interface JobFilesContext {
  readonly savedFiles?: string | undefined;
}

/** A Run that a user has created in the job's workspace. Admission has checked the user's `use` permission. */
export interface UserRun {
  readonly runtime: string;
  /** The Run has not finished, and has not been asked to terminate. */
  readonly isActive: boolean;
  /** The Run was created after the job had ended. */
  readonly isAfterJob: boolean;
}

interface UserRuns {
  readonly userRuns: readonly UserRun[];
}

interface WorkspaceFacts extends UserRuns {
  /** The archive that has the workspace's latest files. */
  readonly archive: string | undefined;
  readonly hasRestoreFailed: boolean;
}

export type JobFilesEvent =
  /** The job's workspace exists and has its TTL. The event reports its archive, and the Runs of users in it. */
  | ({ type: "WORKSPACE_SEEN" } & WorkspaceFacts)
  /** No object has the name of the job's workspace. The event reports the Runs of users that refer to that name. */
  | ({ type: "WORKSPACE_MISSING" } & UserRuns);

/** Create the workspace again from the job's archive, with a TTL. The waiting Run chooses its Pod. */
export type JobFilesEffect = { type: "restoreWorkspace"; runtime: string | undefined };

/** A Run that was cancelled during the restore still counts, because no new Run is admitted until the workspace exists. */
const requestingRun = ({ userRuns }: UserRuns): UserRun | undefined =>
  userRuns.find(({ isActive }) => isActive) ?? userRuns.find(({ isAfterJob }) => isAfterJob);

const base = setup({
  types: {} as MachineTypes<JobFilesContext, JobFilesEvent, JobFilesEffect>,
  actions: {
    restoreWorkspace: emit(({ event }) => ({
      type: "restoreWorkspace" as const,
      runtime: requestingRun(event)?.runtime,
    })),
  },
  guards: {
    /** A user's Run waits for files that are in an archive which the job has not recorded, and no restore has failed. */
    aRunNeedsTheArchive: ({ context }, { archive, hasRestoreFailed, userRuns }: WorkspaceFacts) =>
      archive !== undefined &&
      archive !== context.savedFiles &&
      !hasRestoreFailed &&
      userRuns.some(({ isActive }) => isActive),
    /** The recorded archive does not have the latest files of the workspace. */
    archiveIsOutdated: ({ context }, { archive }: WorkspaceFacts) => archive !== context.savedFiles,
    /** A user's Run is waiting, or was created after the job had ended. */
    aRunHasAskedForFiles: (_, runs: UserRuns) => requestingRun(runs) !== undefined,
  },
});

const recordArchive = (_: JobFilesContext, { archive }: WorkspaceFacts): JobFilesContext => ({ savedFiles: archive });
const forgetArchive = (_: JobFilesContext, _event: WorkspaceFacts): JobFilesContext => ({ savedFiles: undefined });

/** The stages are the same as for the move of a running job, in `machines/job/move.ts`. */
export const jobFilesMachine = base.createMachine({
  id: "job-files",
  description:
    "The files of a job that has ended without success. If they were saved, they are restored when a user's Run needs them, such as a command of `krt workflow exec`.",
  context: {},
  initial: "InWorkspace",
  states: {
    InWorkspace: {
      description:
        "The job's workspace is responsible for the files, on its Pod or in an archive. They expire with it.",
      on: {
        WORKSPACE_SEEN: {
          guard: { type: "aRunNeedsTheArchive", params: ({ event }) => event },
          target: "Saved",
          actions: remember(recordArchive),
          description: "A user's Run needs the saved files. The job records the archive, and its workspace is deleted.",
          meta: { writer: "controller" },
        },
      },
    },
    Saved: {
      description: "The job has recorded the archive, which keeps the files in the artifact store.",
      on: {
        WORKSPACE_SEEN: [
          {
            guard: { type: "aRunNeedsTheArchive", params: ({ event }) => event },
            actions: remember(recordArchive),
            description:
              "The new workspace was saved before the job had observed it. The job records the newer archive.",
            meta: { writer: "controller" },
          },
          {
            guard: { type: "archiveIsOutdated", params: ({ event }) => event },
            target: "InWorkspace",
            actions: remember(forgetArchive),
            description:
              "The new workspace exists. The job forgets the archive, so that the files expire with the workspace.",
            meta: { writer: "controller" },
          },
        ],
        WORKSPACE_MISSING: {
          guard: { type: "aRunHasAskedForFiles", params: ({ event }) => event },
          actions: "restoreWorkspace",
          description: "The saved workspace has been deleted, so it is created again from the archive.",
          meta: { writer: "controller" },
        },
      },
    },
  },
});

export type JobFilesSnapshot = SnapshotFrom<typeof jobFilesMachine>;

/** The state is not stored. It follows from whether the job has recorded an archive. */
export function restoreJobFiles({ savedFiles }: Pick<JobStatus, "savedFiles"> = {}): JobFilesSnapshot {
  return jobFilesMachine.resolveState({
    value: savedFiles === undefined ? "InWorkspace" : "Saved",
    context: { savedFiles },
  });
}
