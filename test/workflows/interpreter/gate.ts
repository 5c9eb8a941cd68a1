import { answerAfterMs, answerTo, requester } from "../scenario.ts";
import type { Gate, Result, RunState } from "./state.ts";
import { anyOf, type Predicate, type Task, toMs } from "./timeline.ts";

/** Returns undefined if the gate cannot open without an answer. */
export function defaultOutputs({ spec }: Gate): Result["outputs"] {
  if (spec.outputs === undefined) return {};

  const ok = spec.outputs.ok?.default;
  return ok === undefined ? undefined : { ok };
}

export const isPause = ({ duration, ...question }: Gate["spec"]): boolean =>
  duration !== undefined && Object.keys(question).length === 0;

/** The requester did not submit the run, but counts as a submitter after changing its inputs. */
export function mayApprove(run: RunState, { spec }: Gate): boolean {
  const { users, groups, excludeSubmitter } = spec.approvers ?? {};
  if (excludeSubmitter && run.hasChangedInputs) return false;
  return Boolean(
    (!users && !groups) ||
      users?.includes(requester.username) ||
      groups?.some((group) => requester.groups.includes(group)),
  );
}

export function* runGate(run: RunState, id: string, spec: Gate["spec"], isEnding: Predicate): Task<Result> {
  const { time, applied } = run;
  const gate: Gate = { spec, isResumed: false };
  const hasExpired = time.after(toMs(spec.duration));
  const isClosed = anyOf(isEnding, hasExpired, () => gate.isResumed);
  run.waitingGates.add(gate);
  yield anyOf(isClosed, time.after(answerAfterMs));
  yield anyOf(isClosed, time.latency());
  const ok = answerTo(id, run.answers);
  if (ok !== "reject" && !isClosed() && !mayApprove(run, gate)) {
    applied.add("gate: an approval is denied");
    yield isClosed;
  }

  run.waitingGates.delete(gate);
  if (isEnding() && !(hasExpired() && time.winsTie())) return { phase: "Cancelled" };
  if (isClosed()) {
    applied.add(gate.isResumed ? "gate: opened by a Resume of the run" : "gate: its duration passes");
    const outputs = defaultOutputs(gate);
    const opensByItself = isPause(spec) || (!spec.approvers && Boolean(outputs?.ok));
    if (outputs && (gate.isResumed || opensByItself)) return { phase: "Succeeded", outputs };

    applied.add("gate: has no answer at its deadline");
    return { phase: "Failed", isFinal: true };
  }

  yield time.latency(3);
  applied.add(ok === "reject" ? "gate: rejected" : "gate: approved");
  return ok === "reject"
    ? { phase: "Failed", isFinal: true }
    : { phase: "Succeeded", outputs: spec.outputs ? { ok } : {} };
}
