import type { SessionInfo } from "#api/gateway/session-info.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { deadlineOf, isTerminal, modeOf, timeoutOf } from "#api/runs/spec.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { SessionEndedError } from "./errors.ts";
import type { SessionStatus } from "./opening.ts";

export function sessionInfoOf(run: Run): SessionInfo {
  const { name, namespace = "", labels = {} } = run.metadata;
  const { phase = "Pending", reason, message, startTime } = run.status ?? {};
  const timeoutMs = timeoutOf(run.spec);
  const deadline = deadlineOf(run);
  const done = isTerminal(phase);
  return {
    name,
    namespace,
    runtime: run.spec.runtime,
    labels,
    phase,
    done,
    ...(reason !== undefined && { reason }),
    ...(message !== undefined && { message }),
    ...(startTime !== undefined && { startTime }),
    ...(timeoutMs !== undefined && { timeoutSeconds: timeoutMs / 1000 }),
    ...(deadline !== undefined && !done && { expirationTime: new Date(deadline).toISOString() }),
  };
}

export const describeStatus = (name: string, { phase = "Pending", reason, message }: SessionStatus = {}): string =>
  `session ${name} is ${[phase, reason, message].filter(Boolean).join(": ")}`;

/** @throws StatusError 404 if the Run does not exist or is not a session */
export async function getSessionRun(name: string, { client, namespace }: ClientContext): Promise<Run> {
  const run = await client.of(runs).get({ name, namespace });
  if (modeOf(run.spec) === "session") return run;
  throw new StatusError(failure(404, "NotFound", `Run "${name}" is not a session`));
}

/** @throws SessionEndedError if the session has ended, or has been asked to end */
export function requireOpen({ metadata: { name }, spec, status }: Run): void {
  if (isTerminal(status?.phase)) throw new SessionEndedError(describeStatus(name, status));
  if (spec.termination !== undefined) throw new SessionEndedError(`session ${name} has been closed`);
}
