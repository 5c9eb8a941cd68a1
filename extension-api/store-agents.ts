/**
 * Reaches a Runtime's artifact store through its agents, because this service has neither the volumes nor the Secrets
 * of any store.
 */
import type { AgentLink } from "#agent-link/port.ts";
import { describeStore } from "#api/artifacts/store-location.ts";
import { noAgentReason } from "#api/artifacts/upload-api.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { isAgentTooOld } from "#api/runtimes/agent-version.ts";
import { readAll } from "#files/bytes.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { statusError } from "#kube/http-status.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { agentsAmong } from "#sdk/artifacts/artifact-pods.ts";
import { postOver } from "#sdk/artifacts/http-over.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { listPodsOfStore } from "./temporary-pod.ts";

/** The number of agents to try for one request. */
const maxAgents = 3;
/** How long an agent has to respond, in milliseconds. The API server ends a request after a minute. */
const responseTimeoutMs = 50_000;
const retryMs = 1000;

export interface StoreAgentDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly link: AgentLink;
}

interface AgentRequest {
  readonly path: string;
  /** The location of the store that the agent must have. If undefined, any store is accepted. */
  readonly store: string | undefined;
  /** If this is a promise, the connection is opened while it is pending. */
  readonly body: unknown;
  /** Completes the sentence "no Pod could ...". */
  readonly purpose: string;
}

/** Posts a request to an agent of the Runtime, and returns its response. @throws StatusError */
export async function callStoreAgent<T>(
  deps: StoreAgentDeps,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  request: AgentRequest,
): Promise<T> {
  const labelSelector = `${labels.runtime}=${name},!${labels.isolation}`;
  // The API server's cache is recent enough, because several agents are tried and clients retry.
  const { items } = await deps.client.of(pods).list({ namespace, labelSelector, resourceVersion: "0" });
  const suitable = items.filter((pod) => canServe(pod, request));
  // While the store's credentials are being changed, the newest Pods have the new ones.
  const createdAt = ({ metadata }: Pod) => metadata.creationTimestamp ?? "";
  const agents = agentsAmong(suitable.toSorted((a, b) => createdAt(b).localeCompare(createdAt(a))));
  // A rollout needs no temporary Pod, which the client may not be allowed to request.
  const isRollingOut = agentsAmong(items).length > 0 && suitable.some(({ status }) => status?.phase === "Pending");
  if (agents.length === 0 && !isRollingOut) {
    const message = `Runtime "${name}" has no running Pod; to start a temporary Pod, set its annotation ${annotations.readUntil} to a time in the future`;
    throw new StatusError(failure(503, noAgentReason, message), retryMs);
  }

  let why = `the Pods with the artifact store have not started; see kubectl describe pods -n ${namespace} -l ${labels.runtime}=${name}`;
  for (const pod of agents.slice(0, maxAgents)) {
    try {
      return await send<T>(deps, namespace, pod, request);
    } catch (error) {
      if (isFinal(error)) throw error;

      why = errorMessage(error);
    }
  }

  const message = `no Pod of Runtime "${name}" could ${request.purpose}: ${why}`;
  throw new StatusError(failure(503, "ServiceUnavailable", message), retryMs);
}

/**
 * Posts a request to an agent of another Runtime in the namespace that has the same store and the same credentials.
 * Returns undefined if no such agent can handle it, for example because their node is lost.
 *
 * @throws StatusError
 */
export async function callPeerAgent<T>(
  deps: StoreAgentDeps,
  runtime: Runtime,
  request: AgentRequest,
): Promise<T | undefined> {
  const { namespace = "", name } = runtime.metadata;
  const labelSelector = `${labels.runtime},${labels.runtime}!=${name},!${labels.isolation}`;
  const peers = await listPodsOfStore(deps.client, runtime, { labelSelector });
  for (const pod of agentsAmong(peers.filter((peer) => canServe(peer, request))).slice(0, maxAgents)) {
    try {
      return await send<T>(deps, namespace, pod, request);
    } catch (error) {
      if (isFinal(error)) throw error;
    }
  }

  return undefined;
}

export const hasNoAgent = (error: unknown): error is StatusError =>
  error instanceof StatusError && error.reason === noAgentReason;

/** Whether another agent would fail in the same way. An agent responds with 403 to a request that it does not know. */
const isFinal = (error: unknown): boolean => error instanceof StatusError && error.code !== 403 && error.code !== 503;

function canServe(pod: Pod, { store }: AgentRequest): boolean {
  const podStore = describeStore(storeOfPod(pod));
  return podStore !== undefined && podStore === (store ?? podStore) && !isAgentTooOld(pod);
}

async function send<T>(
  { link, clock }: StoreAgentDeps,
  namespace: string,
  { metadata, status }: Pod,
  { path, body }: AgentRequest,
) {
  const connection = await link({ namespace, name: metadata.name, uid: metadata.uid, ip: status?.podIP });
  const cancel = clock.after(responseTimeoutMs, () =>
    connection.destroy(new Error("the artifact store did not respond")),
  );
  // Until the request begins, nothing else handles an error of the connection, so it would end the process.
  const broken = new Promise<never>((_, reject) => {
    connection.on("error", reject).once("close", () => reject(new Error("the agent closed the connection")));
  });
  try {
    const response = await postOver(connection, path, JSON.stringify(await Promise.race([broken, body])));
    const text = (await readAll(response.body)).toString();
    if (response.code === 200) return JSON.parse(text) as T;
    throw statusError(`request to Pod ${metadata.name}`, response.code, text, undefined, clock.now());
  } finally {
    cancel();
    connection.destroy();
  }
}
