import { type AgentLog, type AgentLogs, type KeptLogs, LogUnavailableError, PodGoneError } from "./ports.ts";
import type { Segment } from "./segments.ts";
import type { RunView } from "./view.ts";

export interface LogSources {
  readonly logs: AgentLogs;
  readonly kept?: KeptLogs;
}

/**
 * Opens the most complete log of a segment. This is the Pod's log, unless the Pod was deleted, its node does not
 * respond, or the beginning may have been rotated away. In those cases it is the stored log.
 *
 * @throws PodGoneError, LogUnavailableError
 */
export async function openLog(
  { logs, kept }: LogSources,
  view: RunView,
  segment: Segment,
  follows: boolean,
  signal: AbortSignal,
): Promise<AgentLog> {
  const { namespace, runtime, uid: runUid } = view;
  const ofPod = () => logs.open({ namespace, name: segment.pod, uid: segment.podUid }, follows, signal);
  if (kept === undefined || view.isOpen(segment)) return ofPod();
  const ofStore = () => kept.open({ ...segment, namespace, runtime, runUid }, signal);
  let log: AgentLog;
  try {
    log = await ofPod();
  } catch (error) {
    if (!(error instanceof PodGoneError || error instanceof LogUnavailableError)) throw error;
    // An unavailable store must not prevent later attempts from being read.
    const copy = await ofStore().catch((why: unknown) => (segment.required ? Promise.reject(why) : undefined));
    if (copy === undefined) throw error;
    return copy;
  }
  const { startedMs = 0 } = segment;
  const beginsMs = await log.beginsMs(startedMs).catch(() => undefined); // the reader gets the error later
  if (beginsMs !== undefined && beginsMs <= startedMs) return log;
  const copy = await ofStore().catch(() => undefined); // the Pod's log reports what is missing
  if (copy !== undefined) await log.close();
  return copy ?? log;
}
