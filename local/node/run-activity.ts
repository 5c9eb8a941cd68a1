/** Observes whether the programs of a Run use the CPU or wait. The result does not depend on the machine's load. */
import { readdirSync } from "node:fs";
import type { RunActivity } from "#controllers/runtime-pool/growth.ts";
import { scanProcesses, statFields } from "#runtime/executor/proc-scan.ts";
import type { Clock } from "#system/ports.ts";
import { tryOrUndefined } from "#util/fallback.ts";

export interface ProgramSample {
  /** Whether any thread is running, or is waiting only for a core or the disk. */
  readonly isRunnable: boolean;
  /** Includes the children that have exited. */
  readonly cpuMs: number;
}

/** By the UID of the Run. */
export type ProgramSamples = ReadonlyMap<string, ProgramSample>;

/** The kernel counts CPU time in ticks of 10 ms, so a shorter interval would be too coarse. */
const minIntervalMs = 80;
/** An older sample belongs to an earlier queue, and reveals nothing about the present. */
const maxIntervalMs = 5000;
/** A program that polls uses less than this share of a core. */
const pollingShare = 0.2;

/** Returns a function that compares the two latest samples. It takes samples only while it is being called. */
export function watchRunActivity(
  clock: Clock,
  sample: () => ProgramSamples = samplePrograms,
): (runUid: string) => RunActivity {
  let latest = { atMs: Number.NEGATIVE_INFINITY, programs: new Map() as ProgramSamples };
  let earlier = latest;

  return (runUid) => {
    const atMs = clock.monotonic();
    if (atMs - latest.atMs >= minIntervalMs) [earlier, latest] = [latest, { atMs, programs: sample() }];

    const now = latest.programs.get(runUid);
    if (now === undefined) return "NoProgram";

    const intervalMs = latest.atMs - earlier.atMs;
    const before = intervalMs <= maxIntervalMs ? earlier.programs.get(runUid) : undefined;
    if (before === undefined || before.isRunnable || now.isRunnable) return "Computing";
    return now.cpuMs - before.cpuMs < pollingShare * intervalMs ? "Waiting" : "Computing";
  };
}

const msPerTick = 10;

function samplePrograms(): ProgramSamples {
  const processes = scanProcesses();
  // A process can clear its environment, but it usually stays in the session of its Run.
  const runOfSession = new Map(processes.flatMap(({ session, marks }) => (marks ? [[session, marks.runUid]] : [])));
  const programs = new Map<string, ProgramSample>();
  for (const { pid, session, marks } of processes) {
    const runUid = marks?.runUid ?? runOfSession.get(session);
    if (runUid === undefined) continue;

    const { isRunnable = false, cpuMs = 0 } = programs.get(runUid) ?? {};
    // These fields are utime, stime, cutime and cstime.
    const ticks = (statFields(pid) ?? []).slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    programs.set(runUid, { isRunnable: isRunnable || !isAsleep(pid), cpuMs: cpuMs + ticks * msPerTick });
  }

  return programs;
}

/** A process that has exited since the scan was running a moment ago. */
function isAsleep(pid: number): boolean {
  const threads = tryOrUndefined(() => readdirSync(`/proc/${pid}/task`));
  return threads?.every((thread) => /^[STt]$/.test(statFields(Number(thread))?.[0] ?? "")) ?? false;
}
