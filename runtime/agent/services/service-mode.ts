import type { Run } from "#api/kinds/run.ts";
import { shouldPause } from "#api/sessions/pausing.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { asError } from "#kube/outcome.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import type { RunEvent } from "#machines/run/machine.ts";
import type { Breach, ExecuteRequest } from "#runtime/executor-client.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import { writeStatus } from "../attempts/attempt-status.ts";
import { executeRequest, killAttempt } from "../attempts/execute.ts";
import { type PreparedAttempt, reloadVariables } from "../attempts/prepare.ts";
import type { AttemptControl, RunMode } from "../attempts/run-mode.ts";
import type { Service } from "./service.ts";
import { ServiceHost, type ServiceHostDeps } from "./service-host.ts";

/** What distinguishes one kind of service from another. */
export interface ServiceDefinition extends Pick<RunMode, "stage">, Partial<Pick<ServiceHostDeps, "save">> {
  readonly timeouts: { readonly leaseTimeoutSeconds?: number; readonly idleTimeoutSeconds?: number };
  /** Whether requests survive an agent restart, so that a draining service must be opened again. */
  readonly reopensToDrain: boolean;
  /** Adjusts the settings with which the service's processes start. Returns an event if that fails. */
  configure?(base: ExecuteRequest, signal: AbortSignal): Promise<ExecuteRequest | AttemptEvent>;
  create(base: ExecuteRequest, changed: () => void): Service;
  /** Explains an expected error from opening the service. */
  failureOf?(error: unknown): { reason: RunFailureReason; message: string } | undefined;
}

/** Opens the service of an attempt, and follows it to its end. */
export class ServiceMode implements RunMode {
  readonly isResumable = true;
  readonly isService = true;
  host: ServiceHost | undefined;
  readonly #context: AttemptEffectDeps;
  readonly #attempt: Attempt;
  readonly #definition: ServiceDefinition;

  constructor(context: AttemptEffectDeps, attempt: Attempt, definition: ServiceDefinition) {
    this.#context = context;
    this.#attempt = attempt;
    this.#definition = definition;
  }

  async stage(signal: AbortSignal): Promise<AttemptEvent | undefined> {
    return this.#definition.stage?.(signal);
  }

  async start(prepared: Omit<PreparedAttempt, "event">, signal: AbortSignal): Promise<AttemptEvent> {
    const request = executeRequest(this.#context.deps, this.#attempt, prepared);
    // A session can receive files before it runs a command. If this call fails, the first command opens the account.
    await this.#context.deps.executor.account(request).catch(() => undefined);
    const base = (await this.#definition.configure?.(request, signal)) ?? request;
    if ("type" in base) return base;

    signal.throwIfAborted();
    this.host = this.#createHost(base);
    try {
      return (await this.host.open()) ? { type: "STARTED" } : { type: "FENCED" };
    } catch (error) {
      const failure = (await this.#breach()) ?? this.#definition.failureOf?.(error);
      if (failure === undefined) throw error;

      this.host.close(failure.message);
      return { type: "FAILED", ...failure };
    }
  }

  #createHost(base: ExecuteRequest): ServiceHost {
    const { clock, serviceEndpoint } = this.#context.deps;
    const { create, timeouts, save = async () => undefined } = this.#definition;
    const { leaseTimeoutSeconds: lease, idleTimeoutSeconds: idle } = timeouts;
    const attempt = this.#attempt;
    const { run } = attempt;
    const write = async (eventAt: (now: number) => RunEvent, isDone: (live: Run) => boolean) => {
      if (isDone(run)) return true;

      const written = await writeStatus(this.#context, attempt, eventAt, isDone);
      if (written.kind === "written") attempt.noteWrite(written.run);
      return written.kind === "written";
    };

    return new ServiceHost((changed) => create(base, changed), {
      clock,
      limits: {
        ...(lease !== undefined && { leaseMs: lease * 1000 }),
        ...(idle !== undefined && { idleMs: idle * 1000 }),
      },
      shouldPause: () => shouldPause(attempt.run),
      save,
      async announce() {
        const endpoint = await serviceEndpoint;
        if (endpoint === undefined) throw new Error("the agent of this Pod has no port for sessions and functions");

        const isServed = ({ status }: Run) =>
          status?.phase === "Ready" &&
          status.endpoint?.url === endpoint.url &&
          status.endpoint.caBundle === endpoint.caBundle;
        return write(
          (now) => ({ type: "SERVE", endpoint, now }),
          (live) => isFinalizing(live) || isServed(live),
        );
      },
      finalize: (message) => write((now) => ({ type: "FINALIZE", message, now }), isFinalizing),
    });
  }

  follow(control: AttemptControl): void {
    this.#follow(control).catch((thrown) =>
      control.send({ type: "FAILED", reason: "AttemptLost", message: asError(thrown).message }),
    );
  }

  /**
   * Waits until the service has drained, expired or been saved. After an agent restart, this opens the
   * service again first.
   */
  async #follow(control: AttemptControl): Promise<void> {
    const { deps, shutdownSignal } = this.#context;
    const attempt = this.#attempt;
    if (attempt.tokensMasked) await attempt.tokensMasked;
    if (this.host === undefined && isFinalizing(attempt.run) && !this.#definition.reopensToDrain) {
      await (await attempt.log.openFor(attempt.run, attempt.id)).end();
    } else if (this.host === undefined) {
      const reloaded = await reloadVariables(this.#context, attempt.run, attempt.layout);
      await attempt.log.maskSecrets(reloaded.variables.secrets);
      const event = await this.start(reloaded, shutdownSignal);
      if (event.type !== "STARTED") return control.send(event);

      control.onReopened();
    }

    const end = await this.host?.ended;
    if (end?.kind === "expired") return control.send({ type: "TIMEOUT", message: end.message, isExpiry: true });
    if (end?.kind === "saved") return control.send({ type: "SAVED", snapshot: end.snapshot, isMove: end.isMove });

    // Background processes must exit before artifacts are collected and the slot is reused.
    await killAttempt(deps, attempt.id, "cancelled", shutdownSignal);
    control.onProcessesExited();
    // A client can close the service before the agent's periodic check has seen a breach.
    const breach = await this.#breach();
    control.send(breach ? { type: "FAILED", ...breach } : { type: "EXIT", exitCode: 0 });
  }

  async #breach(): Promise<Breach | undefined> {
    const { deps, shutdownSignal } = this.#context;
    return this.#attempt.breachIn(await deps.executor.health(shutdownSignal).catch(() => undefined));
  }
}

const isFinalizing = ({ status }: Run): boolean => status?.phase === "Finalizing";
