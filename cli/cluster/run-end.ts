import type { Run } from "#api/kinds/run.ts";
import { type Reason, reasons } from "#api/reasons.ts";
import { hasEnded } from "#sdk/runs/runs.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";

/** The exit code of `krt run`: that of the program where it has one, else one that says what happened. */
export function exitCodeOf({ status }: Run): ExitCode {
  switch (status?.phase) {
    case "Succeeded":
      return exitCodes.succeeded;
    case "Timeout":
      return exitCodes.attemptTimeout;
    case "Cancelled":
      return exitCodes.interrupted;
    default:
      return status?.reason === "ExitNonZero" && status.exitCode ? status.exitCode : exitCodes.noExitCode;
  }
}

/** `ended as Failed: ExitNonZero: exit code 7`; what came after a success needs no words. */
export function endOf({ status }: Run): string {
  const why = [status?.reason, status?.message?.split("\n")[0]].filter(Boolean).join(": ");
  return `ended as ${status?.phase}${status?.phase === "Succeeded" || why === "" ? "" : `: ${why}`}`;
}

/** How an attempt fails before there is a program that could print. */
const beforeProgram: readonly (string | undefined)[] = [
  "SourceFailed",
  "ArtifactInputFailed",
  "SecretNotAvailable",
  "WorkspaceLost",
  "StartFailed",
] satisfies readonly Reason[];

/** Why a Run has printed nothing: `has not begun: NoReadyPods: ...`; undefined for one whose program has begun. */
export function notBegun(run: Run): string | undefined {
  const { phase = "Pending", reason, message, startTime, attempt = 0 } = run.status ?? {};
  if (hasEnded(run) && beforeProgram.includes(reason)) return `failed before its program started: it ${endOf(run)}`;
  if (startTime !== undefined || attempt > 1) return undefined;
  if (hasEnded(run)) return `never ran: it ${endOf(run)}`;
  return `has not started: ${[reason ?? phase, message?.split("\n")[0]].filter(Boolean).join(": ")}`;
}

/** What to do about a reason; undefined when the registry does not know it. */
export function adviceFor(reason: string | undefined): string | undefined {
  return reason !== undefined && Object.hasOwn(reasons, reason)
    ? reasons[reason as keyof typeof reasons].advice
    : undefined;
}
