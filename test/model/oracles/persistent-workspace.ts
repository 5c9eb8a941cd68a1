import { parseTime } from "#api/time.ts";
import {
  always,
  claims,
  common,
  condition,
  field,
  type HandlesEvent,
  has,
  isSameMessage,
  number,
  type Oracle,
  type Status,
} from "./oracle.ts";

const terminal = ["Lost"];
const time = (value: unknown) => (typeof value === "string" ? (parseTime(value) ?? 0) : 0);

const usage: Readonly<Record<string, HandlesEvent>> = {
  USE: (before, event) => before.activeRuns !== field(event, "activeRuns"),
  UNUSED: (before, event) =>
    number(before.activeRuns) > 0 || time(field(event, "lastUsedTime")) > time(before.lastUsedTime),
};

/** The usage of a lost workspace still changes, because its unused time starts when the last Run ends. */
const usageFields = ["activeRuns", "lastUsedTime", "conditions"];

/** Reports whether the condition would change. */
function conditionChanged(
  before: Status,
  type: string,
  expected: { status: string; reason: unknown; message?: unknown },
): boolean {
  const old = condition(before, type);
  const isRecorded = old?.status === expected.status && old.reason === expected.reason;
  return !isRecorded || (expected.message !== undefined && !isSameMessage(old.message, expected.message));
}

export const persistentWorkspaceOracle: Oracle = {
  terminal,
  handles: {
    Pending: {
      ...always("BIND", "RELEASE"),
      WAIT: (before, event) =>
        conditionChanged(before, "Bound", {
          status: "False",
          reason: field(event, "reason"),
          message: field(event, "message"),
        }),
    },
    Bound: {
      ...always("LOSE", "RELEASE"),
      ...usage,
      POD_READY: (before) => conditionChanged(before, "PodReady", { status: "True", reason: "PodReady" }),
      POD_NOT_READY: (before, event) =>
        conditionChanged(before, "PodReady", {
          status: "False",
          reason: "PodNotReady",
          message: field(event, "message"),
        }),
    },
    Released: {
      ...always("LOSE", "NOT_DELETED"),
      ...usage,
      FINALIZER_LEFT: (before) => !has(before, "boundPodUID"),
    },
    Lost: { ...always("FINALIZER_LEFT", "NOT_DELETED"), ...usage },
  },
  leadsTo: {
    WAIT: ["Pending"],
    BIND: ({ event }) => [field(event, "finalizer") === true ? "Bound" : "Pending"],
    LOSE: ["Lost"],
    RELEASE: ["Released"],
    USE: ["stays"],
    UNUSED: ["stays"],
    POD_READY: ["stays"],
    POD_NOT_READY: ["stays"],
    NOT_DELETED: ["stays"],
    FINALIZER_LEFT: ["stays"],
  },
  writersOf: () => ["controller"],
  check: (move) => {
    const { before, after, event, effects } = move;
    const { "completionTime exactly at an end": _, ...shared } = common({ terminal }, move, usageFields);
    return claims({
      ...shared,
      "a bound Pod never changes": !has(before, "boundPodUID") || before.boundPodUID === after.boundPodUID,
      "nothing is bound twice": after.phase !== "Bound" || before.phase === "Bound" || before.phase === "Pending",
      "a released workspace is never bound again": before.phase !== "Released" || after.phase !== "Bound",
      "a bound workspace has Pod, UID, path and time":
        after.phase !== "Bound" || ["boundPod", "boundPodUID", "path", "boundTime"].every((field) => has(after, field)),
      "Bound is True exactly while its Pod holds the files":
        after.phase === "Released" || (condition(after, "Bound")?.status === "True") === (after.phase === "Bound"),
      "no Pod is bound before the finalizer is there":
        !(before.phase === "Pending" && after.phase === "Bound") || ("finalizer" in event && event.finalizer === true),
      "the finalizer goes only when there are no bytes":
        !effects.includes("removeFinalizer") || after.phase === "Lost" || !has(after, "boundPodUID"),
      "a workspace that its TTL releases is asked to be deleted":
        !(event.type === "RELEASE" && before.phase === "Bound" && field(event, "reason") === "TTLExpired") ||
        effects.includes("requestDeletion"),
      "deletion is requested only of a workspace that its TTL released, or that was lost":
        !effects.includes("requestDeletion") ||
        event.type === "NOT_DELETED" ||
        (after.phase === "Released" && after.reason === "TTLExpired"),
      "the time of the last use never goes back": time(after.lastUsedTime) >= time(before.lastUsedTime),
      "InUse says what activeRuns says":
        !has(after, "activeRuns") || (condition(after, "InUse")?.status === "True") === (after.activeRuns !== 0),
    });
  },
};
