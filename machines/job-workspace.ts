import { charts } from "./job-parts.ts";
import * as moves from "./job-status.ts";
import { write } from "./lib/write.ts";

/** What becomes of a job that is ready and whose workspace is lost, gone, refused or somebody else's: no file can be missed yet. */
export const whileQueued = charts.createStateConfig({
  on: {
    REPLACE_WORKSPACE: [
      {
        guard: "hasNamesLeft",
        actions: [write(moves.renameWorkspace), "createWorkspace"],
        description: "The Pod of its workspace went before anything had run there: a new workspace.",
        meta: { writer: "controller" },
      },
      {
        target: "Failed",
        actions: write(moves.end, { reason: "WorkspaceLost" }),
        description: "Its workspace was lost again and again before anything could run there.",
        meta: { writer: "controller", reason: "WorkspaceLost" },
      },
    ],
    WORKSPACE_MISSING: {
      actions: "createWorkspace",
      description: "The workspace was ordered and is not there: created, again if somebody deleted it.",
      meta: { writer: "controller" },
    },
    NAME_TAKEN: [
      {
        guard: "hasNamesLeft",
        actions: [write(moves.renameWorkspace), "createWorkspace"],
        description: "The name belongs to somebody else's workspace: the next name is tried.",
        meta: { writer: "controller" },
      },
      {
        target: "Failed",
        actions: write(moves.end, { reason: "NameCollision" }),
        description: "Every name belongs to somebody else.",
        meta: { writer: "controller", reason: "NameCollision" },
      },
    ],
    WORKSPACE_REFUSED: {
      target: "Failed",
      actions: write(moves.end, { reason: "ChildRefused" }),
      description: "The API server refused its workspace.",
      meta: { writer: "controller", reason: "ChildRefused" },
    },
  },
}).on;

/** The same for a job at work: files that a step has used cannot be had again, and a step at work is asked to end first. */
export const whileRunning = charts.createStateConfig({
  on: {
    REPLACE_WORKSPACE: [
      {
        guard: "canReplaceWorkspace",
        actions: [write(moves.renameWorkspace), "createWorkspace"],
        description: "The Pod of its workspace went before anything had run there: a new workspace.",
        meta: { writer: "controller" },
      },
      {
        guard: "onlyFirstStepIsActive",
        target: "Stopping",
        actions: write(moves.stop, { reason: "WorkspaceLost" }),
        description:
          "Its workspace was lost again and again before anything could run there; its step is asked to end.",
        meta: { writer: "controller", reason: "WorkspaceLost" },
      },
      {
        guard: "noStepEnded",
        target: "Failed",
        actions: write(moves.end, { reason: "WorkspaceLost" }),
        description: "Its workspace was lost again and again before anything could run there.",
        meta: { writer: "controller", reason: "WorkspaceLost" },
      },
    ],
    WORKSPACE_MISSING: {
      guard: "noStepEnded",
      actions: "createWorkspace",
      description: "The workspace was ordered and never created (a crash came between): created now.",
      meta: { writer: "controller" },
    },
    NAME_TAKEN: [
      {
        guard: "canReplaceWorkspace",
        actions: [write(moves.renameWorkspace), "createWorkspace"],
        description: "The name belongs to somebody else's workspace: the next name is tried.",
        meta: { writer: "controller" },
      },
      {
        guard: "onlyFirstStepIsActive",
        target: "Stopping",
        actions: write(moves.stop, { reason: "NameCollision" }),
        description: "Every name belongs to somebody else; the step at work is asked to end.",
        meta: { writer: "controller", reason: "NameCollision" },
      },
      {
        guard: "noStepEnded",
        target: "Failed",
        actions: write(moves.end, { reason: "NameCollision" }),
        description: "Every name belongs to somebody else.",
        meta: { writer: "controller", reason: "NameCollision" },
      },
    ],
    WORKSPACE_REFUSED: [
      {
        guard: "aStepIsActive",
        target: "Stopping",
        actions: write(moves.stop, { reason: "ChildRefused" }),
        description: "The API server refused its workspace; the step at work is asked to end.",
        meta: { writer: "controller", reason: "ChildRefused" },
      },
      {
        target: "Failed",
        actions: write(moves.end, { reason: "ChildRefused" }),
        description: "The API server refused its workspace.",
        meta: { writer: "controller", reason: "ChildRefused" },
      },
    ],
  },
}).on;
