import { shouldPause } from "#api/pausing.ts";
import type { AttemptEvent } from "#machines/attempt.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import { loadFailure } from "../functions/create.ts";
import type { ServiceHost } from "../services/service-host.ts";
import { createService, type ServiceContext } from "../services/services.ts";
import { withHome } from "../sessions/home.ts";
import { saveForPause } from "../sessions/pause.ts";
import { saveSession } from "../sessions/snapshots.ts";
import type { Attempt, AttemptContext } from "./attempt.ts";
import { writeStatus } from "./attempt-status.ts";
import { executeRequest, killAttempt } from "./execute.ts";

export interface ServiceListener {
  send(event: AttemptEvent): void;
  /** The service was opened again after an agent restart. */
  onReopened(): void;
  onProcessesExited(): void;
}

/** Opens the session or function of an attempt, and follows it to its end. */
export class AttemptService {
  readonly #context: AttemptContext;
  readonly #attempt: Attempt;
  #host: ServiceHost | undefined;

  constructor(context: AttemptContext, attempt: Attempt) {
    this.#context = context;
    this.#attempt = attempt;
  }

  /** Undefined until {@link open} is called, and always undefined for a task. */
  get host(): ServiceHost | undefined {
    return this.#host;
  }

  async open(base: ExecuteRequest): Promise<AttemptEvent> {
    const attempt = this.#attempt;
    const files: ServiceContext = {
      layout: attempt.layout,
      log: () => attempt.log.open(attempt.id),
      mask: attempt.log.mask,
      snapshot: (signal) => saveSession(this.#context, attempt, signal),
      shouldPause: () => shouldPause(attempt.run),
      saveForPause: (session) => saveForPause(this.#context, attempt, session),
    };
    this.#host = createService(this.#context.deps, attempt.run, base, files, async (eventAt, isDone) => {
      const written = await writeStatus(this.#context, attempt, eventAt, isDone);
      if (written.kind === "written") attempt.run = written.run;
      return written.kind === "written";
    });
    try {
      return (await this.#host.open()) ? { type: "STARTED" } : { type: "FENCED" };
    } catch (error) {
      const failure = loadFailure(error);
      if (failure === undefined) throw error;
      this.#host.close(failure.message);
      return { type: "FAILED", ...failure };
    }
  }

  /** Waits until the service has drained, expired or been saved for a pause. After an agent restart, this opens the service again first. */
  async follow(listener: ServiceListener): Promise<void> {
    const { deps, life } = this.#context;
    const attempt = this.#attempt;
    const isDrainingFunction =
      attempt.run.spec.mode?.function !== undefined && attempt.run.status?.phase === "Finalizing";
    if (this.#host === undefined && isDrainingFunction) {
      // Its calls ended with the previous agent, and the executor may already reject new workers for this attempt.
      await (await attempt.log.openFor(attempt.run, attempt.id)).end();
    } else if (this.#host === undefined) {
      const variables = await programEnvironment(attempt.run.spec, new Lookup(deps.references, deps.self.runtime));
      attempt.log.keepSecret(variables.secrets);
      const event = await this.open(
        await withHome(deps, attempt.run, executeRequest(deps, attempt, { variables }), life),
      );
      if (event.type !== "STARTED") return listener.send(event);
      listener.onReopened();
    }
    const end = await this.#host?.ended;
    if (end?.kind === "expired") return listener.send({ type: "TIMEOUT", message: end.message });
    if (end?.kind === "saved") return listener.send({ type: "SAVED", snapshot: end.snapshot });
    // Background processes must exit before artifacts are collected and the slot is reused.
    await killAttempt(deps, attempt.id, "cancelled", life);
    listener.onProcessesExited();
    listener.send({ type: "EXIT", exitCode: 0 });
  }
}
