import type { Observers } from "#machines/lib/observe.ts";
import type { stepGateMachine } from "#machines/step-gate/machine.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { authorsOf } from "#workflows/approvers.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { gateOutputs } from "#workflows/gate-outputs.ts";
import type { GateWork } from "#workflows/plan.ts";
import { observeTurn, type StepSeen } from "./observe-start.ts";
import { ownValues } from "./scope.ts";

export interface GateSeen extends StepSeen {
  readonly work: GateWork;
}

export const stepGateObservers: Observers<typeof stepGateMachine, GateSeen> = {
  TURN_SEEN: observeTurn,
  CANNOT_START(seen) {
    const message = messageOf(seen);
    if (message?.ok !== false) return undefined;
    return { reason: "ExpressionFailed", message: `message: ${message.message}`, now: seen.chain.context.now };
  },
  DUE(seen) {
    const { now } = seen.chain.context;
    const { run, root } = seen.chain.context.seen;
    const { durationMs, approvers } = seen.work;
    const restriction = approvers && {
      excludesSubmitter: approvers.excludeSubmitter === true,
      authorsAreKnown: authorsOf(run, root) !== undefined,
    };
    const message = messageOf(seen);
    return {
      ...(durationMs !== undefined && { deadline: timestamp(now + durationMs) }),
      ...(message?.ok && { message: message.value }),
      ...(restriction && { restriction }),
      now,
    };
  },
  CANCEL: ({ chain: { stopping, context } }) => (stopping.length === 0 ? undefined : { now: context.now }),
  DEADLINE_PASSED({ chain, plan, work }, { gate }) {
    const { job, now, hasPassed } = chain.context;
    if (!hasPassed(parseTime(gate?.deadline))) return undefined;
    const result = gateOutputs(`${job.id}/${plan.name}`, work.outputs);
    const message = "the gate's duration has elapsed";
    return result.ok ? { outputs: result.outputs, message, now } : { message: `${message}; ${result.message}`, now };
  },
};

function messageOf({ stepList, plan, work }: GateSeen) {
  if (work.message === undefined) return undefined;
  const values = ownValues(stepList, plan);
  return values.ok ? evaluateTemplate(work.message, values.values) : values;
}
