/**
 * Reaches a Runtime's artifact store through an agent, because this service has neither the volumes nor the Secrets of
 * any store. Artifacts, uploads, results and stored logs all find their agent with {@link askStoreAgent}.
 */
import type { Duplex } from "node:stream";
import { type HttpResponse, postOver } from "#agent-link/http-over.ts";
import type { AgentLink } from "#agent-link/port.ts";
import { describeStore } from "#api/artifacts/store-location.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { ArtifactStoreSpec } from "#api/kinds/runtime-artifact-store.ts";
import { labels } from "#api/labels.ts";
import { isDeleting } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { isAgentTooOld } from "#api/runtimes/agent-version.ts";
import { causes } from "#api/status/causes.ts";
import { readAll } from "#files/bytes.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { statusError } from "#kube/http-status.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { storeAccess, storeOfPod } from "#stores/descriptors.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { agentsAmong } from "./running-agents.ts";
import { describeWait, isAgentExpected, isLongReady, requestTemporaryPod } from "./temporary-pod.ts";

/** The number of a Runtime's agents to try for one request, and the number of other agents of its store. */
const maxAgents = 3;
/** An agent that takes this many milliseconds to fail is probably on a lost node. It is tried last for a while. */
const slowFailureMs = 2000;
const avoidMs = 30_000;
/** How long an agent has to respond to a JSON request, in milliseconds. The API server ends it after a minute. */
const callTimeoutMs = 50_000;
const retryMs = 1000;

export interface StoreAgentDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly link: AgentLink;
}

export interface AgentQuery {
  readonly namespace: string;
  /** The Runtime whose agents are asked first. */
  readonly runtime: string;
  /** The location of the store that the agent must have. If undefined, any store is accepted. */
  readonly store: string | undefined;
  /** Whether the agent of a Pod with that store can handle the request. */
  readonly accepts: (pod: Pod) => boolean;
  /** The Runtime's Pods, if the caller has already listed them. */
  readonly pods?: readonly Pod[];
  /** A Pod to ask before all others, whatever its state. */
  readonly firstPod?: Pod | undefined;
  /** Whether a temporary Pod may be requested. Defaults to true. */
  readonly mayStartPod?: boolean;
  /** The start of the error message, such as "could not read the results". */
  readonly problem: string;
  readonly signal?: AbortSignal;
}

/** For each link, the UIDs of the Pods to try last, and until when. */
const avoidedPods = new WeakMap<AgentLink, Map<string, number>>();

/**
 * Returns the first response of an agent of a store. It asks the Runtime's agents, then the agents of other Runtimes
 * with the same store and credentials, and then requests a temporary Pod.
 *
 * @param ask rejects with a StatusError if the agent has responded with an error, and otherwise with any other error
 * @throws StatusError from an agent, or 503. The cause `NoAgent` means that an agent is starting.
 */
export async function askStoreAgent<T>(
  deps: StoreAgentDeps,
  query: AgentQuery,
  ask: (pod: Pod) => Promise<T>,
): Promise<T> {
  const { client, clock } = deps;
  const { namespace, runtime: name, firstPod, signal } = query;
  const canServe = (pod: Pod) => hasStore(storeOfPod(pod), query.store) && query.accepts(pod);
  const unavailable = (why: string, isStarting = false) => {
    const details = isStarting ? causes({ NoAgent: name }) : undefined;
    return new StatusError(failure(503, "ServiceUnavailable", `${query.problem}: ${why}`, details), retryMs);
  };

  const unreachable: Pod[] = [];
  let why: string | undefined;
  async function askInTurn(agents: readonly Pod[]): Promise<{ readonly response: T } | undefined> {
    let rejection: StatusError | undefined;
    for (const pod of slowAgentsLast(deps, agents).slice(0, maxAgents)) {
      const startedAt = clock.monotonic();
      try {
        return { response: await ask(pod) };
      } catch (error) {
        if (isFinal(error) || signal?.aborted) throw error;
        if (clock.monotonic() - startedAt >= slowFailureMs) avoid(deps, pod);
        if (error instanceof StatusError) rejection = error;

        unreachable.push(pod);
        why ??= errorMessage(error);
      }
    }

    // An agent is running, so a further agent would not help.
    if (rejection !== undefined) throw unavailable(rejection.message);
    return undefined;
  }

  // 1. Ask the Runtime's agents.
  const ownPods = query.pods ?? (await listPods(client, query, `${labels.runtime}=${name}`));
  const ownAgents = newestAgents(ownPods.filter((pod) => pod !== firstPod && canServe(pod)));
  const own = await askInTurn(firstPod ? [firstPod, ...ownAgents] : ownAgents);
  if (own !== undefined) return own.response;

  // Waiting does not help if an agent that started long ago is unreachable, for example behind a NetworkPolicy.
  const mayBeStarting = !unreachable.some((pod) => isLongReady(pod, clock.now()));
  const runtime = await ignoreNotFound(client.of(runtimes).get({ namespace, name }, signal));
  if (runtime === undefined || isDeleting(runtime) || !hasStore(runtime.spec.artifactStore, query.store))
    throw unavailable(why ?? `no Pod of Runtime "${name}" has the store`, why !== undefined && mayBeStarting);

  // 2. Ask the other agents of its store.
  const otherPods = await listPods(client, query, `${labels.runtime},${labels.runtime}!=${name}`);
  const peers = otherPods.filter((pod) => canServe(pod) && hasSameAccess(pod, runtime));
  const peer = await askInTurn(newestAgents(peers));
  if (peer !== undefined) return peer.response;
  if (!mayBeStarting || query.mayStartPod === false) throw unavailable(why ?? "no agent is running");

  // 3. Start an agent, unless one is about to start.
  const isLost = (pod: Pod) => unreachable.includes(pod) && isLongReady(pod, clock.now());
  const candidates = [...ownPods.filter(canServe), ...peers].filter((pod) => !isLost(pod));
  if (!isAgentExpected(runtime, { candidates, ownPods }, clock.now())) {
    await requestTemporaryPod(deps, runtime).catch((error: unknown) => {
      throw unavailable(`could not request a Pod of Runtime "${name}": ${errorMessage(error)}`);
    });
  }

  throw unavailable(why === undefined ? describeWait(runtime) : `${why}; ${describeWait(runtime)}`, true);
}

async function listPods(client: Client, { namespace, signal }: AgentQuery, selector: string): Promise<readonly Pod[]> {
  const labelSelector = `${selector},!${labels.isolation}`;
  // The API server's cache is recent enough, because several agents are tried and clients retry.
  return (await client.of(pods).list({ namespace, labelSelector, resourceVersion: "0", signal })).items;
}

const hasStore = (store: ArtifactStoreSpec | undefined, location: string | undefined): boolean =>
  store !== undefined && (location === undefined || describeStore(store) === location);

/** Compares the endpoint and the credentials too, so that a bucket with the same name elsewhere is another store. */
const hasSameAccess = (pod: Pod, { spec }: Runtime): boolean =>
  JSON.stringify(storeAccess(storeOfPod(pod))?.args) === JSON.stringify(storeAccess(spec.artifactStore)?.args);

/** While the store's credentials are being changed, the newest Pods have the new ones. */
function newestAgents(podList: readonly Pod[]): Pod[] {
  const createdAt = ({ metadata }: Pod) => metadata.creationTimestamp ?? "";
  return agentsAmong(podList.toSorted((a, b) => createdAt(b).localeCompare(createdAt(a))));
}

function avoid({ link, clock }: StoreAgentDeps, { metadata }: Pod): void {
  const avoided = avoidedPods.get(link) ?? new Map<string, number>();
  avoidedPods.set(link, avoided.set(metadata.uid, clock.monotonic() + avoidMs));
}

function slowAgentsLast({ link, clock }: StoreAgentDeps, agents: readonly Pod[]): Pod[] {
  const avoided = avoidedPods.get(link) ?? new Map<string, number>();
  for (const [uid, until] of avoided) if (until <= clock.monotonic()) avoided.delete(uid);
  return agents.toSorted((a, b) => Number(avoided.has(a.metadata.uid)) - Number(avoided.has(b.metadata.uid)));
}

/** Whether another agent would fail in the same way. An agent responds with 403 to a request that it does not know. */
const isFinal = (error: unknown): boolean => error instanceof StatusError && ![403, 429, 503].includes(error.code);

/**
 * Opens a connection to the agent of a Pod, and limits the time that `use` takes. The connection stays open if `use`
 * succeeds, so that the caller can read a response of any size.
 */
export async function withAgent<T>(
  { link, clock }: StoreAgentDeps,
  { metadata: { namespace = "", name, uid }, status }: Pod,
  timeoutMs: number,
  use: (connection: Duplex) => Promise<T>,
): Promise<T> {
  // A StatusError, as for a missing Lease, would count as the agent's response.
  const connection = await link({ namespace, name, uid, ip: status?.podIP }).catch((cause: unknown) => {
    throw new Error(errorMessage(cause), { cause });
  });
  const cancel = clock.after(timeoutMs, () => connection.destroy(new Error("the artifact store did not respond")));
  try {
    return await use(connection);
  } catch (error) {
    connection.destroy();
    throw error;
  } finally {
    cancel();
  }
}

/** Reads the Status with which an agent has rejected a request. */
export async function rejectionOf({ code, body }: HttpResponse, { metadata }: Pod): Promise<StatusError> {
  return statusError(`request to Pod ${metadata.name}`, code, (await readAll(body)).toString(), undefined, 0);
}

interface JsonRequest extends Omit<AgentQuery, "accepts"> {
  readonly path: string;
  /** If this is a promise, the connection is opened while it is pending. */
  readonly body: unknown;
}

/** Posts JSON to an agent of a store, and returns its response. @throws StatusError */
export function callStoreAgent<T>(deps: StoreAgentDeps, { path, body, ...query }: JsonRequest): Promise<T> {
  return askStoreAgent(deps, { ...query, accepts: (pod) => !isAgentTooOld(pod) }, (pod) =>
    withAgent(deps, pod, callTimeoutMs, async (connection) => {
      // Until the request begins, nothing else handles an error of the connection, so it would end the process.
      const broken = new Promise<never>((_, reject) => {
        connection.on("error", reject).once("close", () => reject(new Error("the agent closed the connection")));
      });
      const response = await postOver(connection, path, JSON.stringify(await Promise.race([broken, body])));
      if (response.code !== 200) throw await rejectionOf(response, pod);

      const text = (await readAll(response.body)).toString();
      connection.destroy();
      return JSON.parse(text) as T;
    }),
  );
}
