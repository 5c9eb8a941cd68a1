/** Sends the actions of an unfinished run through the real observers, guards and effects, and compares with the oracle. */
import { expect } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { restoreWorkflowRun, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import { timestamp } from "#util/time.ts";
import { applyActions, inOrder, recordActions } from "#workflows/actions/apply.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { type ExpectedRun, expectedRun, nameOf } from "../oracles/unfinished-run.ts";
import { now, type WaitingRun } from "./waiting-runs.ts";

const outputs = { version: "1" };

export function checkWaitingRun(given: WaitingRun): void {
  const { jobs, run, waitingBelow, isGraphUnavailable, actions } = given;
  const compiled = compileWorkflow({ jobs });
  const plan = compiled.ok ? compiled.plan : expect.unreachable(JSON.stringify(compiled.errors));
  const before = restoreWorkflowRun(run.status);
  const applied = applyActions(before, inOrder(actions), {
    ...given,
    plan: isGraphUnavailable ? undefined : plan,
    waitingBelow: () => waitingBelow,
    outputsSoFar: () => ({ outputs }),
    now,
  });
  const recorded = recordActions(applied.snapshot, applied);
  const status = workflowRunStatus(recorded);

  const expected = expectedRun(given);
  expect(status.appliedActions ?? []).toMatchObject(
    expected.results.map(({ name, reason, message }) => ({
      name,
      uid: `uid-${name}`,
      at: timestamp(now),
      ...(reason
        ? { outcome: "Failed", reason, message: expect.stringContaining(message) }
        : { outcome: "Succeeded", message }),
    })),
  );

  const phase = phaseOf(expected);
  expect({
    phase: status.phase,
    suspended: status.suspended === true,
    shutdown: status.shutdown,
    message: expected.message && status.message,
    outputs: status.outputs,
    history: status.actionHistory ?? [],
    changes: applied.applied.length,
    isUnchanged: [applied.snapshot === before, recorded === before],
    isReopened: applied.isReopened,
  }).toEqual({
    phase,
    suspended: expected.suspended,
    shutdown: expected.shutdown,
    message: expected.message,
    outputs: expected.hasEnded && expected.shutdown === "Terminate" ? outputs : undefined,
    history: expected.history,
    changes: expected.history.length,
    isUnchanged: [expected.history.length === 0, expected.results.length === 0],
    isReopened: false,
  });
  if (phase !== run.status.phase) expect(applied.taken).not.toEqual([]);
  if (!expected.hasEnded) checkGates(given, expected, status.jobs ?? {});
}

function phaseOf({ shutdown, suspended, hasEnded, isPending }: ExpectedRun): string {
  if (shutdown) return hasEnded ? "Failed" : "Stopping";
  if (isPending) return "Pending";
  return suspended ? "Suspended" : "Running";
}

function checkGates({ gates, run }: WaitingRun, { answers }: ExpectedRun, jobs: Record<string, JobStatus>): void {
  const answered = gates.filter((gate) => answers.has(gate));
  const changed = Object.keys(jobs).filter((id) => jobs[id] !== run.status.jobs?.[id]);
  expect(changed).toEqual(answered.map(({ id }) => id));

  for (const gate of answered) {
    const step = jobs[gate.id]?.steps?.find(({ name }) => name === gate.step);
    const user = step?.phase === "Succeeded" ? step.gate?.approvedBy : step?.gate?.rejectedBy;
    const message = step?.reason === "GateStopped" ? step.message : undefined;
    expect({ phase: step?.phase, user, outputs: step?.outputs, message }, nameOf(gate)).toEqual(answers.get(gate));
  }
}
