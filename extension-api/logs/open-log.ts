import { type LogPosition, podKey } from "./cursor.ts";
import { type AgentLog, type AgentLogs, copyUid, type KeptLogs, LogUnavailableError, PodGoneError } from "./ports.ts";
import type { Segment } from "./segments.ts";
import type { RunView } from "./view.ts";

export interface LogSources {
  readonly logs: AgentLogs;
  readonly kept?: KeptLogs;
}

const copyKey = podKey(copyUid);

/** Whether a position is within an attempt in the agent's copy of the log. */
export const isInCopy = ({ at, seq }: LogPosition): boolean => seq > 0 && at?.pod === copyKey;

/** Opens the agent's copy of a segment's log. @throws LogUnavailableError */
export async function openCopy(
  { kept }: LogSources,
  { namespace, runtime, uid: runUid }: RunView,
  segment: Segment,
  signal: AbortSignal,
): Promise<AgentLog | undefined> {
  return kept?.open({ ...segment, namespace, runtime, runUid }, signal);
}

/**
 * Opens the most complete log of a segment. This is the Pod's log, unless the Pod was deleted, its node does not
 * respond, or the beginning may have been rotated away. In those cases it is the agent's copy. Only the Pod's log can
 * be followed.
 *
 * @throws PodGoneError, LogUnavailableError
 */
export async function openLog(
  sources: LogSources,
  view: RunView,
  segment: Segment,
  follows: boolean,
  signal: AbortSignal,
): Promise<AgentLog> {
  const { logs, kept } = sources;
  const { namespace } = view;
  const ofPod = () => logs.open({ namespace, name: segment.pod, uid: segment.podUid }, follows, signal);
  if (kept === undefined || follows || (segment.unclaimed && view.isOpen(segment))) return ofPod();
  const ofStore = () => openCopy(sources, view, segment, signal);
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
