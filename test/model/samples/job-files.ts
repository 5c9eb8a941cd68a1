import type { AnyMachineSnapshot } from "xstate";
import type { JobFilesEvent } from "#machines/job-files/machine.ts";
import { archiveOf, type Samples, type Walk } from "./samples.ts";

export const waitingRun = { runtime: "bash", isActive: true, isAfterJob: true };
const cancelledRun = { ...waitingRun, isActive: false };
const runOfTheJob = { ...cancelledRun, isAfterJob: false };

const jobFilesSamples: Samples<JobFilesEvent> = {
  WORKSPACE_SEEN: [undefined, archiveOf("save"), archiveOf("again")].flatMap((archive) => [
    { type: "WORKSPACE_SEEN", archive, hasRestoreFailed: false, userRuns: [cancelledRun, waitingRun] },
    { type: "WORKSPACE_SEEN", archive, hasRestoreFailed: false, userRuns: [cancelledRun] },
    { type: "WORKSPACE_SEEN", archive, hasRestoreFailed: true, userRuns: [waitingRun] },
  ]),
  WORKSPACE_MISSING: [[], [runOfTheJob], [cancelledRun], [{ ...waitingRun, isAfterJob: false }]].map((userRuns) => ({
    type: "WORKSPACE_MISSING",
    userRuns,
  })),
};

export const jobFilesWalk: Walk = {
  minimumPaths: 2,
  samples: jobFilesSamples,
  essence: ({ value, context }: AnyMachineSnapshot) => [value, context.savedFiles],
};
