/** The states of a workspace's files within the phases Bound and Lost. */
import { findCondition } from "#api/status/conditions.ts";
import { substates } from "../lib/substates.ts";
import { write } from "../lib/write.ts";
import { facts } from "../work/start.ts";
import * as updates from "./save.ts";
import type { WorkspaceFields } from "./status.ts";

function saveStateOf({ save }: WorkspaceFields): "Saving" | "Saved" | undefined {
  if (save?.archive !== undefined) return "Saved";
  return save?.request === undefined ? undefined : "Saving";
}

function boundStateOf(status: WorkspaceFields): "Restoring" | "Usable" | "Saving" | "Saved" {
  if (findCondition(status.conditions, "Restored")?.status === "False") return "Restoring";
  return saveStateOf(status) ?? "Usable";
}

const lostStateOf = (status: WorkspaceFields): "Saving" | "Saved" | "NotSaved" => saveStateOf(status) ?? "NotSaved";

const finishesSave = {
  target: "Saved",
  actions: write(updates.finishSave),
  description: "The agent has stored the files.",
  meta: { writer: "controller", reason: "Saved", inHistory: true },
} as const;

const delaysSave = {
  guard: { type: "saveErrorChanged", params: facts<updates.Failure> },
  actions: write(updates.delaySave),
  description: "The status reports the error while the agent keeps trying.",
  meta: { writer: "controller", reason: "Saving" },
} as const;

const failsSave = {
  actions: write(updates.failSave),
  meta: { writer: "controller", reason: "SaveFailed", inHistory: true },
} as const;

const discardsSave = {
  target: "Usable",
  actions: write(updates.discardSave),
  description: "The workspace stays on its Pod. Runs can change the files again, so the save is discarded.",
  meta: { writer: "controller", inHistory: true },
} as const;

export const whileBound = substates(boundStateOf, {
  Restoring: {
    description: "The agent is copying the files of `spec.restoreFrom` from the artifact store. Runs wait.",
    caption: ["Move, stage 4 of 4: the new", "workspace downloads the files."],
    on: {
      RESTORED: {
        guard: { type: "podStays", params: facts<updates.Restore> },
        target: "Usable",
        actions: write(updates.finishRestore),
        description: "The agent has restored the files, so Runs can start.",
        meta: { writer: "controller", reason: "Restored", inHistory: true },
      },
      TRANSFER_DELAYED: {
        guard: { type: "restoreErrorChanged", params: facts<updates.Failure> },
        actions: write(updates.delayRestore),
        description: "The status reports the error while the agent keeps trying.",
        meta: { writer: "controller", reason: "Restoring" },
      },
    },
  },
  Usable: {
    description: "Runs can start in the workspace, and change its files.",
    caption: ["Runs can start."],
    isInitial: true,
    on: {
      RESTORE_NEEDED: {
        target: "Restoring",
        actions: write(updates.startRestore),
        description: "The workspace has `spec.restoreFrom`. This is stored with the binding, before any Run starts.",
        meta: { writer: "controller", reason: "Restoring" },
      },
      SAVE_NEEDED: {
        guard: { type: "saveIsDue", params: facts<updates.SaveNeed> },
        target: "Saving",
        actions: write(updates.requestSave),
        description: "The controller asks the agent to save the files.",
        meta: { writer: "controller", reason: "Saving", inHistory: true },
      },
      SAVE_UNSUPPORTED: {
        guard: { type: "isNewSaveProblem", params: facts<updates.SaveProblem> },
        ...failsSave,
        description: "The workspace cannot be saved on this Pod. The status reports the reason.",
      },
      SAVE_UNNEEDED: {
        guard: "lastSaveFailed",
        ...discardsSave,
        description: "The workspace stays on its Pod, so the error of the last save is removed.",
      },
    },
  },
  Saving: {
    description: "New Runs wait, and the agent saves the files when the running Runs have ended.",
    caption: ["Move, stage 1 of 4: Runs end,", "then the files are uploaded."],
    on: {
      TRANSFER_DELAYED: delaysSave,
      SAVED: finishesSave,
      SAVE_FAILED: { ...failsSave, target: "Usable", description: "The files were not saved, so Runs continue here." },
      SAVE_UNNEEDED: discardsSave,
    },
  },
  Saved: {
    description: "The files are in the artifact store. Runs wait, and the workspace no longer keeps its Pod.",
    caption: ["Move, stage 2 of 4: the job gets", "WORKSPACE_SAVED, which starts stage 3."],
    on: {
      SAVE_UNNEEDED: { guard: { type: "noJobIsMoving", params: facts<updates.JobUse> }, ...discardsSave },
    },
  },
});

export const whileLost = substates(lostStateOf, {
  Saving: {
    description: "The Pod is being deleted, but its agent can finish the save until the Pod has ended.",
    caption: ["Stage 1 of a move continues", "while the Pod terminates."],
    on: {
      TRANSFER_DELAYED: delaysSave,
      SAVED: finishesSave,
      SAVE_FAILED: { ...failsSave, target: "NotSaved", description: "The files were not saved, and are lost." },
    },
  },
  Saved: {
    description: "The files are in the artifact store, and a new workspace can restore them.",
    caption: ["Move, stage 2"],
    on: {},
  },
  NotSaved: {
    description: "The workspace has no save. If it was lost during its restore, the original archive is still valid.",
    caption: [],
    on: {},
  },
});
