import type { UserRun } from "#machines/job-files/machine.ts";
import { claims, field, has, type Oracle, type Status } from "./oracle.ts";

type Event = { readonly type: string };

const userRuns = (event: Event) => field(event, "userRuns") as readonly UserRun[];

/** Files are restored only for a Run that can still use them, and a restore that has failed is not repeated. */
const isRestorable = (event: Event) =>
  field(event, "archive") !== undefined &&
  !field(event, "hasRestoreFailed") &&
  userRuns(event).some((run) => run.isActive);

const differs = (before: Status, event: Event) => field(event, "archive") !== before.savedFiles;

export const jobFilesOracle: Oracle = {
  terminal: [],
  handles: {
    InWorkspace: { WORKSPACE_SEEN: (_, event) => isRestorable(event) },
    Saved: {
      WORKSPACE_SEEN: differs,
      WORKSPACE_MISSING: (_, event) => userRuns(event).some((run) => run.isActive || run.isAfterJob),
    },
  },
  leadsTo: {
    WORKSPACE_SEEN: ({ event }) => [isRestorable(event) ? "Saved" : "InWorkspace"],
    WORKSPACE_MISSING: ["stays"],
  },
  writersOf: () => ["controller"],
  check: ({ before, after, event, effects }) =>
    claims({
      "the job has an archive exactly in Saved": has(after, "savedFiles") === (after.phase === "Saved"),
      "the recorded archive has the latest files":
        after.phase !== "Saved" || after.savedFiles === (field(event, "archive") ?? before.savedFiles),
      "only a missing workspace is restored":
        String(effects) === (event.type === "WORKSPACE_MISSING" ? "restoreWorkspace" : ""),
    }),
};
