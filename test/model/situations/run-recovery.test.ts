/** Random situations of a Run whose Pod or agent may be lost. */

import fc from "fast-check";
import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import type { ObjectMeta } from "#api/meta.ts";
import { type ObservedState, recoveryObservers } from "#controllers/run-recovery/observe.ts";
import type { Pod } from "#kube/builtin.ts";
import { type LostReason, restoreRun, runMachine } from "#machines/run/machine.ts";
import { oneOf, rarely, type ValueOf } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { randomSituations } from "./random-situations.ts";

const forAllSituations = randomSituations<typeof runMachine, ObservedState>(
  runMachine,
  recoveryObservers,
  "controller",
);

const now = Date.parse("2026-01-01T00:00:00Z");
const ago = (ms: number) => timestamp(now - ms);

const situations = fc.record({
  phase: oneOf("Pending", "Scheduled", "Running", "Running", "Running", "Ready", "Finalizing", "Paused"),
  podIs: oneOf("Running", "Running", "Running", "Running", "Failed", "Succeeded", "missing", "replaced"),
  disruption: oneOf(undefined, undefined, undefined, "EvictionByEvictionAPI", "DeletionByTaintManager"),
  isDisruptionOver: rarely,
  terminatingMs: oneOf(undefined, undefined, undefined, 29_999, 30_000),
  graceSeconds: oneOf(0, 40),
  runtimeExists: oneOf(true, true, true, false),
  hasTimeout: oneOf(true, true, true, false),
  installation: oneOf("none", "none", "running", "finished"),
  /** How long the agent is overdue, if this controller has seen the attempt start. */
  overdueMs: oneOf(undefined, -1, 0, 0),
  maxAttempts: oneOf(undefined, 1, 3),
  isSelective: rarely,
  paused: fc.boolean(),
  closedWith: oneOf(undefined, undefined, {}, { message: "enough" }),
});

type Situation = ValueOf<typeof situations>;

function podOf({ podIs, disruption, isDisruptionOver, terminatingMs, graceSeconds }: Situation): Pod | undefined {
  if (podIs === "missing") return undefined;

  const metadata: ObjectMeta = {
    name: "pod-a",
    uid: podIs === "replaced" ? "other" : "uid-a",
    ...(terminatingMs && { deletionTimestamp: ago(terminatingMs) }),
    ...(graceSeconds > 0 && { annotations: { [annotations.gracePeriod]: `${graceSeconds}s` } }),
  };
  const status = isDisruptionOver ? "False" : "True";
  return {
    metadata,
    spec: { containers: [] },
    status: {
      phase: podIs === "replaced" ? "Running" : podIs,
      conditions: disruption ? [{ type: "DisruptionTarget", status, reason: disruption }] : [],
    },
  };
}

const selectivePolicy = { maxBackoff: "9s", retryableExitCodes: [3, 4] };

const isServing = ({ phase }: Situation) => phase === "Ready" || phase === "Finalizing";

function runOf(situation: Situation): Run {
  const { phase, hasTimeout, installation, maxAttempts, paused, closedWith } = situation;
  return {
    metadata: { name: "r", uid: "uid", generation: 3 },
    spec: {
      runtime: "bash",
      paused,
      ...(hasTimeout && { timeout: "5s" }),
      ...(maxAttempts && { retryPolicy: { maxAttempts, ...(situation.isSelective && selectivePolicy) } }),
      ...(closedWith && { termination: { mode: "Immediate", ...closedWith } }),
    },
    status: {
      phase,
      assignedPod: "pod-a",
      assignedPodUID: "uid-a",
      assignmentEpoch: 1,
      attempt: 1,
      // The agent's clock is a day behind.
      startTime: ago(86_400_000),
      ...(installation === "running" && { reason: "InstallingDependencies" }),
      ...(installation === "finished" && { installedTime: ago(86_400_000 - 7000) }),
      ...(isServing(situation) && { endpoint: { protocol: "HTTPS", url: "https://10.0.0.1" } }),
    },
  };
}

function lossOf(situation: Situation): readonly [LostReason, string] | undefined {
  const { podIs, terminatingMs, hasTimeout, installation, overdueMs } = situation;
  const disruption = situation.isDisruptionOver ? undefined : situation.disruption;
  if (podIs === "missing") return ["PodDeleted", "was deleted"];
  if (podIs === "replaced") return ["PodDeleted", "was replaced"];
  if (podIs !== "Running") return [disruption === "EvictionByEvictionAPI" ? "PodEvicted" : "PodDeleted", "has ended"];
  if (disruption === "DeletionByTaintManager") return ["NodeLost", "its node is lost"];
  if (terminatingMs === 30_000) return ["NodeLost", "is still terminating"];

  const isSilent = hasTimeout && overdueMs === 0 && installation !== "running" && !isServing(situation);
  return isSilent ? ["NodeLost", "has not reported a result"] : undefined;
}

test("run: the real observers show that a Run loses its Pod only if the Pod cannot execute it, or the agent is overdue", () =>
  forAllSituations(situations, 2000, (situation) => {
    const { runtimeExists, installation, overdueMs, graceSeconds, maxAttempts, paused, closedWith } = situation;
    const run = runOf(situation);
    // The agent has the timeout, the time of the installation, the grace period, and one more minute.
    const allowedMs = 5000 + (installation === "finished" ? 7000 : 0) + graceSeconds * 1000 + 60_000;
    const runningSince = overdueMs === undefined ? undefined : now - allowedMs - overdueMs;

    const loss = lossOf(situation);
    const retry = {
      maxAttempts: maxAttempts ?? 1,
      backoffMs: 1000,
      reasons: [],
      ...(maxAttempts && situation.isSelective && { maxBackoffMs: 9000, exitCodes: [3, 4] }),
    };

    return {
      snapshot: restoreRun(run.status),
      observed: { run, pod: podOf(situation), runtimeExists, runningSince },
      now,
      reports: {
        POD_LOST: loss !== undefined && {
          reason: runtimeExists ? loss[0] : "RuntimeDeleted",
          message: expect.stringContaining(loss[1]),
          retry,
          now,
        },
        RUNTIME_DELETED: !runtimeExists && { message: "Runtime bash was deleted", now },
        CANCEL: closedWith !== undefined && { message: "closed while it was paused", ...closedWith, now },
        RESUME: !paused && { generation: 3, now },
      },
    };
  }));
