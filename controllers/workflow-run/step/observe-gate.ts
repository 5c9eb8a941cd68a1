import { defaultGateMessage } from "#api/workflows/phases.ts";
import { outdatedWarning } from "#api/workflows/reuse.ts";
import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { stepGateMachine } from "#machines/step-gate/machine.ts";
import { clip, maxMessageLength } from "#util/text.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { authorsOf } from "#workflows/gates/approvers.ts";
import { gateOutputs } from "#workflows/gates/outputs.ts";
import type { GateWork } from "#workflows/plan.ts";
import { stoppingAround } from "./cleanup.ts";
import type { StepContext } from "./context.ts";
import { observeStart } from "./observe-start.ts";
import { ownValues } from "./scope.ts";

export const stepGateObservers: Observers<typeof stepGateMachine, StepContext<GateWork>> = {
  TURN_SEEN: observeStart,
  CANNOT_START(context) {
    const message = messageOf(context);
    if (message?.ok !== false) return undefined;
    return { reason: "ExpressionFailed", message: `message: ${message.message}`, now: context.now };
  },
  DUE(context) {
    const { run, root, step, now } = context;
    const { durationMs, approvers, isPause, outputs } = step.work;
    const restriction = approvers && {
      excludesSubmitter: approvers.excludeSubmitter === true,
      authorsAreKnown: authorsOf(run, root) !== undefined,
    };
    const isTimedQuestion = durationMs !== undefined && !isPause && rulesVersionOf(run) > 1;
    const defaults = [...outputs.values()].map((output) => output.default ?? null);
    const message = withWarning(messageOf(context), outdatedWarning((root ?? run).status));
    return {
      ...(durationMs !== undefined && { deadline: timestamp(now + durationMs) }),
      ...(message !== undefined && { message }),
      ...(restriction && { restriction }),
      ...(isTimedQuestion && { question: { defaults } }),
      now,
    };
  },
  CANCEL: (context) => (stoppingAround(context).length === 0 ? undefined : { now: context.now }),
  DEADLINE_PASSED({ job, step, now, hasPassed }, { gate }) {
    if (!hasPassed(parseTime(gate?.deadline))) return undefined;

    const result = gateOutputs(`${job.id}/${step.name}`, step.work.outputs);
    return { ...(result.ok && { outputs: result.outputs }), now };
  },
};

/** The question comes first, because lists show only the beginning. A long question must not displace the warning. */
function withWarning(message: ReturnType<typeof messageOf>, warning: string | undefined): string | undefined {
  const written = message?.ok ? message.value : undefined;
  if (warning === undefined) return written;

  const suffix = clip(` (Warning: ${warning}.)`, maxMessageLength / 2);
  return clip(written?.trimEnd() || defaultGateMessage, maxMessageLength - suffix.length) + suffix;
}

function messageOf({ scope, step }: StepContext<GateWork>) {
  if (step.work.message === undefined) return undefined;

  const values = ownValues(scope, step);
  return values.ok ? evaluateTemplate(step.work.message, values.values) : values;
}
