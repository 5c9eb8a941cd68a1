import { parseDuration } from "#api/duration.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunEndpoint } from "#api/kinds/run.ts";
import { modeOf } from "#api/runs.ts";
import type { RunLayout } from "#files/layout.ts";
import type { RunEvent } from "#machines/run.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import type { AgentDeps } from "../deps.ts";
import { createFunction } from "../functions/create.ts";
import { Session } from "../sessions/session.ts";
import type { Service } from "./service.ts";
import { ServiceHost } from "./service-host.ts";

/** The timeout for a session's command in milliseconds, if neither the session nor the command sets one. */
const defaultOperationMs = 300_000;
const defaultQueueSize = 32;

/** Whether the Run serves requests instead of running a program to its end. */
export const isService = (run: Run): boolean => modeOf(run.spec) !== "task";

/** What a service needs from its attempt. */
export interface ServiceContext {
  readonly layout: RunLayout;
  readonly log: () => RunLog;
  /** Hides the values of Secrets in error messages. */
  readonly mask: TextMask;
  /** Stores the files of a session that stays open. */
  readonly snapshot: (signal: AbortSignal) => Promise<ArtifactRef>;
  readonly shouldPause: () => boolean;
  readonly saveForPause: (session: Session) => Promise<ArtifactRef | undefined>;
}

/**
 * Creates the service that handles a Run's requests.
 *
 * @param base the settings with which its processes start
 * @param write writes a transition of the Run; returns false if this agent no longer owns the Run
 */
export function createService(
  deps: AgentDeps,
  run: Run,
  base: ExecuteRequest,
  context: ServiceContext,
  write: (event: (now: number) => RunEvent, isDone: (live: Run) => boolean) => Promise<boolean>,
): ServiceHost {
  const { clock, logger, executor, files, serviceEndpoint } = deps;
  const { session, function: called } = run.spec.mode ?? {};
  const operationMs = parseDuration(session?.operationTimeout);
  const settings = {
    parallelism: session?.parallelism ?? 1,
    queueSize: session?.queueSize ?? defaultQueueSize,
    timeoutMs: operationMs ?? defaultOperationMs,
    terminalTimeoutMs: operationMs,
    home: session?.home,
    // No client can connect until the Run is Ready.
    isNew: run.status?.phase === "Running",
  };
  const seconds = (value: number | undefined) => (value === undefined ? undefined : value * 1000);
  const leaseMs = seconds(session?.leaseTimeoutSeconds);
  const idleMs = seconds(session?.idleTimeoutSeconds ?? called?.idleTimeoutSeconds);
  const snapshot = async (signal: AbortSignal) => ({
    snapshot: { runtime: deps.self.runtime, ref: await context.snapshot(signal) },
  });
  const make = (changed: () => void): Service =>
    called === undefined
      ? new Session({ clock, logger, executor, files, base, changed, mask: context.mask, snapshot, ...settings })
      : createFunction(deps, run, called, { base, ...context, changed });
  return new ServiceHost(make, {
    clock,
    limits: { ...(leaseMs !== undefined && { leaseMs }), ...(idleMs !== undefined && { idleMs }) },
    shouldPause: context.shouldPause,
    save: async (service) => (service instanceof Session ? context.saveForPause(service) : undefined),
    async announce() {
      if (serviceEndpoint === undefined)
        throw new Error("the agent of this Pod has no port for sessions and functions");
      const endpoint = await serviceEndpoint;
      const isThere = ({ status }: Run) =>
        status?.phase === "Finalizing" || (status?.phase === "Ready" && sameEndpoint(status.endpoint, endpoint));
      return isThere(run) || write((now) => ({ type: "SERVE", endpoint, now }), isThere);
    },
    finalize: (message) => {
      const isThere = (live: Run) => live.status?.phase === "Finalizing";
      return isThere(run) ? Promise.resolve(true) : write((now) => ({ type: "FINALIZE", message, now }), isThere);
    },
  });
}

const sameEndpoint = (one: RunEndpoint | undefined, other: RunEndpoint) =>
  one?.url === other.url && one.caBundle === other.caBundle;
