import { always, claims, field, has, type Move, type Oracle, type Status } from "./oracle.ts";

/** States in which a process of the attempt may be running. */
const active = ["Starting", "Executing"];

/** The work in progress in each state. It is started only on entering the state. */
const work: Readonly<Record<string, string>> = {
  Claiming: "claim",
  Preparing: "prepare",
  Staging: "stage",
  Starting: "start",
  Collecting: "collect",
  Uploading: "upload",
  Killing: "kill",
  Salvaging: "collect",
  SalvagingArtifacts: "upload",
  Reporting: "report",
};

const resumed: Readonly<Record<string, string>> = { Known: "Executing", NeverStarted: "Preparing", Lost: "Killing" };
const beforeClaim = ["Assigned", "Claiming"];

/**
 * A fence ends the attempt directly if nothing could keep running without the agent. Otherwise, the attempt is killed
 * first.
 */
const fenced = ({ before }: Move) => [
  [...beforeClaim, "Salvaging", "Reporting"].includes(before.phase) ? "Done" : "Killing",
];

/** An attempt that was interrupted from outside may have written something that is still needed. */
const cutShort = (before: Status) =>
  ["Cancelled", "Timeout", "PodDeleted", "MemoryLimitExceeded"].some((word) =>
    JSON.stringify(before.outcome)?.includes(`"${word}"`),
  );

const part = (attempt: Status, name: string) =>
  (attempt.outcome as Readonly<Record<string, unknown>> | undefined)?.[name];

/** Events that apply while interruptible work is in progress. */
const interruptible = ["CANCEL", "FENCED"];
const limited = [...interruptible, "INTERRUPT", "TIMEOUT", "FAILED"];

/** A state that a termination cannot interrupt remembers the first request. */
const remembersTermination = { CANCEL: (before: Status) => !has(before, "termination") };

function expectedWork({ before, after, event }: Move): string {
  // A program that starts during the kill may still print something.
  if (event.type === "STARTED") return "follow";
  if (before.phase === after.phase) return before.phase === "SalvagingArtifacts" ? "limitUpload" : "";
  return after.phase === "Executing" ? "reattach" : (work[after.phase] ?? "");
}

export const attemptOracle: Oracle = {
  terminal: ["Done"],
  handles: {
    Assigned: always("ADMIT", "REFUSE", "RESUME", ...interruptible),
    // All other requests wait for the response to the claim.
    Claiming: { ...always("CLAIMED", "FENCED"), ...remembersTermination },
    Preparing: always("PREPARED", ...limited),
    Staging: always("STAGED", ...limited),
    Starting: always("STARTED", ...limited),
    Executing: always("EXIT", "SAVED", "LIMIT_EXCEEDED", ...limited),
    Collecting: always("COLLECTED", "FAILED", "INTERRUPT", ...interruptible),
    Uploading: always("UPLOADED", "FAILED", "INTERRUPT", ...interruptible),
    Killing: { GONE: true, STARTED: true, FENCED: (before) => has(before, "outcome"), ...remembersTermination },
    // This state only reads from disk and nothing is running, so there is nothing to stop.
    Salvaging: { ...always("COLLECTED", "FAILED", "FENCED"), ...remembersTermination },
    // A termination only shortens the time limit of this upload.
    SalvagingArtifacts: { ...always("UPLOADED", "FAILED", "INTERRUPT", "FENCED"), ...remembersTermination },
    Reporting: always("REPORTED", "FENCED"),
  },
  leadsTo: {
    ADMIT: ["Claiming"],
    REFUSE: ["Reporting"],
    RESUME: ({ event }) => [resumed[String(field(event, "execution"))] ?? ""],
    CLAIMED: ({ before }) => [has(before, "termination") ? "Killing" : "Preparing"],
    PREPARED: ["Staging"],
    STAGED: ["Starting"],
    STARTED: ({ before }) => [before.phase === "Killing" ? "stays" : "Executing"],
    EXIT: ({ event }) => [field(event, "exitCode") === 0 ? "Collecting" : "Salvaging"],
    COLLECTED: ({ before, event }) => {
      if (field(event, "artifacts") === 0) return ["Reporting"];
      if (before.phase === "Collecting") return ["Uploading"];

      const isUrgent = part(before, "reason") === "PodDeleted";
      const wasTried = part(before, "artifactRefs") !== undefined;
      return [isUrgent || wasTried ? "Reporting" : "SalvagingArtifacts"];
    },
    UPLOADED: ["Reporting"],
    FAILED: ({ before }) => [active.includes(before.phase) ? "Killing" : "Reporting"],
    // A session never runs on two Pods, so its processes are killed before the pause is reported.
    SAVED: ["Killing"],
    INTERRUPT: ["Killing"],
    TIMEOUT: ["Killing"],
    LIMIT_EXCEEDED: ["Killing"],
    CANCEL: ({ before: { phase } }) => {
      if (["Claiming", "Killing", "Salvaging", "SalvagingArtifacts"].includes(phase)) return ["stays"];
      return [phase === "Assigned" ? "Reporting" : "Killing"];
    },
    FENCED: fenced,
    GONE: ({ before }) => [cutShort(before) ? "Salvaging" : has(before, "outcome") ? "Reporting" : "Done"],
    REPORTED: ["Done"],
  },
  writersOf: () => ["agent"],
  check: ({ before, after, event, effects }) => {
    const reports = effects.includes("report");
    return claims({
      "nothing leaves Done": before.phase !== "Done" || JSON.stringify(before) === JSON.stringify(after),
      "the work of a state is ordered on the way into it, and only once":
        String(effects.filter((effect) => !["cleanup", "forget", "release"].includes(effect))) ===
        expectedWork({ before, after, event, effects }),
      "the slot is released exactly at the end, after everything else":
        (effects.at(-1) === "release") === (after.phase === "Done"),
      "a termination is never forgotten":
        (event.type !== "CANCEL" && !has(before, "termination")) || has(after, "termination"),
      "a late termination keeps the outcome":
        event.type !== "CANCEL" ||
        before.phase !== after.phase ||
        JSON.stringify(before.outcome) === JSON.stringify(after.outcome),
      "a termination during the claim cancels the Run":
        event.type !== "CLAIMED" || (part(after, "kind") === "Cancelled") === has(before, "termination"),
      "nothing is prepared before the claim is stored":
        !effects.includes("prepare") || event.type === "CLAIMED" || event.type === "RESUME",
      "the program is started only from Staging": !effects.includes("start") || before.phase === "Staging",
      "it is claimed once": !effects.includes("claim") || before.phase === "Assigned",
      "only an exit or a completed kill leads from a process to a report":
        (!reports && after.phase !== "Salvaging") || !active.includes(before.phase) || event.type === "EXIT",
      "what becomes of outputs and artifacts changes no end":
        !before.phase.startsWith("Salvaging") ||
        event.type === "FENCED" ||
        ["kind", "reason", "exitCode"].every((name) => part(after, name) === part(before, name)),
      "a report has an outcome": !reports || has(after, "outcome"),
      "what is cancelled or out of time is killed before it is reported":
        !(event.type === "CANCEL" || event.type === "TIMEOUT") ||
        before.phase === after.phase ||
        before.phase === "Assigned" ||
        (after.phase === "Killing" && effects.includes("kill")),
      "a fenced attempt reports nothing":
        event.type !== "FENCED" || (!reports && (after.phase !== "Killing" || !has(after, "outcome"))),
      "the executor forgets only after the report, or when there is none":
        !effects.includes("forget") ||
        before.phase === "Reporting" ||
        event.type === "FENCED" ||
        !has(before, "outcome"),
      "a success was uploaded or had nothing to upload":
        !JSON.stringify(after.outcome ?? {}).includes('"Succeeded"') ||
        ["Collecting", "Uploading", "Reporting"].includes(before.phase),
    });
  },
};
