import { parseDuration } from "#api/duration.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Attempt, AttemptContext } from "../attempts/attempt.ts";
import type { RunMode } from "../attempts/run-mode.ts";
import { ServiceMode } from "../services/service-mode.ts";
import { withHome } from "./home.ts";
import { saveForPause } from "./pause.ts";
import { Session } from "./session.ts";
import { restoreSession, saveSession } from "./snapshots.ts";

/** The timeout for a command in milliseconds, if neither the session nor the command sets one. */
const defaultOperationMs = 300_000;
const defaultQueueSize = 32;

type SessionSpec = NonNullable<NonNullable<Run["spec"]["mode"]>["session"]>;

export function sessionMode(context: AttemptContext, attempt: Attempt, spec: SessionSpec): RunMode {
  const { clock, logger, executor, files, self } = context.deps;
  const operationMs = parseDuration(spec.operationTimeout);
  return new ServiceMode(context, attempt, {
    timeouts: spec,
    reopensToDrain: true,
    stage: (signal) => restoreSession(context, attempt.run, attempt.layout, signal),
    configure: (base, signal) => withHome(context.deps, attempt.run, base, signal),
    create: (base, changed) =>
      new Session({
        clock,
        logger,
        executor,
        files,
        base,
        changed,
        mask: attempt.log.mask,
        snapshot: async (signal) => ({
          snapshot: { runtime: self.runtime, ref: await saveSession(context, attempt, signal) },
        }),
        parallelism: spec.parallelism ?? 1,
        queueSize: spec.queueSize ?? defaultQueueSize,
        timeoutMs: operationMs ?? defaultOperationMs,
        terminalTimeoutMs: operationMs,
        home: spec.home,
        // No client can connect until the Run is Ready.
        isNew: attempt.run.status?.phase === "Running",
      }),
    save: async (service) => (service instanceof Session ? saveForPause(context, attempt, service) : undefined),
  });
}
