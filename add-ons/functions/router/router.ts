import type { FastifyReply } from "fastify";
import type { AgentLink, Installation } from "#agent-link/port.ts";
import { noReplicaReady } from "#api/functions/api.ts";
import { demandRef, localInstallation } from "#api/functions/demand.ts";
import { scalingOf } from "#api/functions/replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import { objectKey } from "#api/meta.ts";
import { causes } from "#api/status/causes.ts";
import { findCondition } from "#api/status/conditions.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { type Clock, sleep } from "#system/ports.ts";
import { formatDuration, parseDuration } from "#util/duration.ts";
import { AgentPools } from "./agent-pools.ts";
import { Balancer } from "./balancer.ts";
import { CallMetrics } from "./call-metrics.ts";
import { DemandReporter } from "./demand.ts";
import { type CallTarget, type EndpointDeps, type FunctionEndpoint, FunctionEndpoints } from "./endpoints.ts";
import { type Delivery, forwardResponse, type ResponseHeaders } from "./forward-response.ts";
import { type ReportDeps, ReportWriter } from "./report-writer.ts";

export interface RouterDeps extends EndpointDeps, ReportDeps {
  readonly link: AgentLink;
  /** Absent in a local cluster. */
  readonly installation?: Installation | undefined;
  /**
   * How long a call waits for a replica, in milliseconds. Defaults to 30 seconds. A longer `callTimeout` applies while
   * a replica loads.
   */
  readonly waitMs?: number;
}

/** An authorized call. The body is in memory, so the call can be sent again. */
export interface RoutedCall {
  readonly namespace: string;
  readonly name: string;
  readonly method: string;
  /** `call`, or `http/` followed by the handler's path and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly body: Buffer | null;
  /** Returns the headers to send to the caller, given the headers of the agent's response. */
  readonly responseHeaders: (headers: ResponseHeaders) => ResponseHeaders;
}

type Answered = Extract<Delivery, { kind: "answered" }>;
type NotStarted = Extract<Delivery, { kind: "unreachable" | "rejected" }>;

/** The delay before replicas that could not take a call are tried again, in milliseconds. */
const retryMs = 100;
/** Not a registered status code. Like nginx, the metrics use it for a caller that disconnected before the response. */
const callerLeft = 499;

/** The ConfigMap in which routers share summaries of their recent calls. */
export const metricsRef = ({ namespace, name }: Installation = localInstallation) => ({
  namespace,
  name: `${name}-function-metrics`,
});

/**
 * Sends calls to Functions and function Runs. The gateway and the extension API each have one router in every process.
 */
export class FunctionRouter {
  readonly endpoints: FunctionEndpoints;
  readonly metrics: CallMetrics;
  readonly #clock: Clock;
  readonly #waitMs: number;
  readonly #agents: AgentPools;
  readonly #balancer: Balancer;
  readonly #demand: DemandReporter;
  readonly #stopping = new AbortController();
  /** The calls that wait for a change, by `NAMESPACE/NAME`. */
  readonly #waiting = new Map<string, Set<AbortController>>();

  constructor(deps: RouterDeps) {
    const { clock, installation, waitMs = 30_000 } = deps;
    this.#clock = clock;
    this.#waitMs = waitMs;
    this.endpoints = new FunctionEndpoints(deps);
    this.metrics = new CallMetrics(deps, metricsRef(installation));
    this.#agents = new AgentPools(clock, deps.link);
    this.#balancer = new Balancer(clock);
    this.#demand = new DemandReporter(clock, new ReportWriter(deps, demandRef(installation)));
    this.endpoints.onChange((key) => {
      for (const waiter of this.#waiting.get(key) ?? []) waiter.abort();
    });
  }

  start(): Promise<void> {
    return this.endpoints.start(this.#stopping.signal);
  }

  /** Close the server first, because calls in flight need the router. */
  async close(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([this.#agents.close(), this.#demand.close(), this.metrics.close()]);
  }

  /**
   * Sends a call to a replica and forwards the response. Resolves when the response has started or the caller has left.
   * @throws StatusError if there is no response to forward
   */
  async call(call: RoutedCall, reply: FastifyReply): Promise<void> {
    const target = await this.endpoints.find(call.namespace, call.name);
    const { raw } = reply;
    if (raw.destroyed) return void reply.hijack();

    const end = this.metrics.begin(call.namespace, call.name);
    let failureReason: (() => string | undefined) | undefined;
    const record = () => {
      const reason = failureReason?.();
      const code = raw.headersSent ? raw.statusCode : callerLeft;
      const isInterrupted = raw.headersSent && !raw.writableEnded;
      // A stream has sent its status code before it fails.
      const hasFailedStream = reason !== undefined && code < 400;
      const isError = code >= 500 || reason === "TooManyCalls" || hasFailedStream;
      end(code, isError ? (reason ?? "HandlerStatus") : isInterrupted ? "Interrupted" : undefined);
    };

    try {
      failureReason = await this.#route(call, reply, target);
    } catch (error) {
      failureReason = () => (error instanceof StatusError ? error.reason : "InternalError");
      throw error;
    } finally {
      // A short response has already ended.
      if (raw.destroyed) record();
      else raw.once("close", record);
    }
  }

  /** Tries each replica, and then waits for a change. Returns the `failure` of the agent's response. */
  async #route(call: RoutedCall, reply: FastifyReply, first: CallTarget): Promise<Answered["failure"] | undefined> {
    const { namespace, name } = call;
    const start = this.#clock.monotonic();
    const tried = new Map<string, NotStarted>();
    let isCounted = false;
    for (let target = first; !reply.raw.destroyed; target = await this.endpoints.find(namespace, name)) {
      if (!isCounted && target.kind === "Function" && target.owner.spec.autoscaling !== undefined) {
        const { uid } = target.owner.metadata;
        isCounted = true;
        this.#demand.count(uid, 1);
        reply.raw.once("close", () => this.#demand.count(uid, -1));
      }

      const endpoint = this.#balancer.pick(target.endpoints.filter(({ runUid }) => !tried.has(runUid)));
      if (endpoint !== undefined) {
        const delivery = await this.#send(endpoint, call, reply);
        if (delivery.kind === "answered") return delivery.failure;
        if (reply.raw.destroyed) break;
        if (!isBusy(delivery)) this.#balancer.avoid(endpoint);
        if (delivery.kind === "lost") throw lostError(name, delivery.error);

        tried.set(endpoint.runUid, delivery);
        continue;
      }

      const callTimeout =
        target.kind === "Function" && isLoading(target)
          ? target.owner.spec.template.spec.mode?.function?.callTimeout
          : undefined;
      const waitMs = Math.max(this.#waitMs, parseDuration(callTimeout) ?? 0);
      const leftMs = start + waitMs - this.#clock.monotonic();
      const outcomes = target.endpoints.flatMap(({ runUid }) => tried.get(runUid) ?? []);
      const error = finalError(name, target, outcomes, leftMs > 0 ? undefined : waitMs);
      if (error !== undefined) throw error;
      if (target.kind === "Function") this.#demand.reportUrgently(target.owner.metadata.uid);

      await this.#change(objectKey(namespace, name), Math.min(leftMs, tried.size > 0 ? retryMs : 10 * retryMs));
      tried.clear();
    }

    reply.hijack();
    return undefined;
  }

  async #send(endpoint: FunctionEndpoint, call: RoutedCall, reply: FastifyReply): Promise<Delivery> {
    const { method, headers, body } = call;
    const { promise, resolve } = Promise.withResolvers<Delivery>();
    const request = { method, path: `/runs/${endpoint.runUid}/${call.path}`, headers, body };
    this.#balancer.count(endpoint, 1);
    this.#agents.send(endpoint, request, forwardResponse(reply, call.responseHeaders, resolve));
    const delivery = await promise;
    const release = () => this.#balancer.count(endpoint, -1);
    // A replica is busy until its response has ended.
    if (delivery.kind === "answered" && !reply.raw.writableEnded && !reply.raw.destroyed)
      reply.raw.once("close", release);
    else release();
    return delivery;
  }

  /** Resolves when the target of a name changes, or after `ms` milliseconds. */
  async #change(key: string, ms: number): Promise<void> {
    const waiter = new AbortController();
    const waiters = this.#waiting.get(key) ?? new Set();
    this.#waiting.set(key, waiters.add(waiter));
    await sleep(this.#clock, ms, waiter.signal);
    waiters.delete(waiter);
    if (waiters.size === 0) this.#waiting.delete(key);
  }
}

/** Whether a Function has no ready replica, but has started one and reports no problem. */
function isLoading(target: CallTarget): boolean {
  const status = target.kind === "Function" && target.endpoints.length === 0 ? target.owner.status : undefined;
  return (status?.replicas ?? 0) > 0 && findCondition(status?.conditions, "Degraded")?.status !== "True";
}

const isBusy = (delivery: Delivery): boolean =>
  delivery.kind === "rejected" && delivery.status.reason === "TooManyCalls";

/**
 * Returns the error for a call that no replica has accepted, or undefined if the call should wait.
 * @param outcomes one for each of the target's endpoints
 * @param waitedMs set if the call has waited for as long as it may
 */
function finalError(
  name: string,
  target: CallTarget,
  outcomes: readonly NotStarted[],
  waitedMs: number | undefined,
): StatusError | undefined {
  const busy = outcomes.filter(isBusy);
  const [outcome] = busy.length > 0 ? busy : outcomes;
  if (target.kind === "Run") {
    const mayWait = target.hasSuccessor && busy.length === 0 && waitedMs === undefined;
    return mayWait || outcome === undefined ? undefined : notStartedError(name, outcome);
  }

  const { maxReplicas } = scalingOf(target.owner.spec);
  if (maxReplicas === 0) {
    const message = `function ${name} is scaled to 0 replicas; increase spec.replicas, or enable autoscaling`;
    return new StatusError(failure(409, "Conflict", message, causes({ ScaledToZero: name })));
  }

  // While the Function can get another replica, a burst of calls waits for it.
  if (outcome !== undefined && busy.length >= (waitedMs === undefined ? maxReplicas : 1)) {
    return notStartedError(name, outcome);
  }

  if (waitedMs === undefined) return undefined;

  const state = isLoading(target)
    ? "a replica is still loading, so call again or increase callTimeout"
    : stateOf(target.owner);
  const why = outcome?.kind === "unreachable" ? `its Pods cannot be reached (${outcome.error.message})` : state;
  const message = `no replica of function ${name} accepted the call within ${formatDuration(waitedMs)}: ${why}; the call did not start`;
  return new StatusError(failure(503, noReplicaReady, message));
}

function stateOf({ status }: FunctionResource): string {
  const condition = status?.conditions?.find(({ type, status }) => type === "Available" && status !== "True");
  const { reason = status?.phase ?? "Pending", message } = condition ?? status ?? {};
  return message ? `${reason} (${message})` : reason;
}

function notStartedError(name: string, outcome: NotStarted): StatusError {
  if (outcome.kind === "rejected") return new StatusError(outcome.status, isBusy(outcome) ? 1000 : undefined);

  const message = `the Pod of function ${name} cannot be reached; the call did not start`;
  return new StatusError(failure(503, "ServiceUnavailable", message), undefined, { cause: outcome.error });
}

/** The error has no Retry-After, which would invite HTTP libraries to repeat a call that may have started. */
function lostError(name: string, cause: Error): StatusError {
  const message = `the Pod of function ${name} did not respond; the call may or may not have started`;
  return new StatusError(failure(503, "ServiceUnavailable", message), undefined, { cause });
}
