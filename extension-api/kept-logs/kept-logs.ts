import { describeStore } from "#api/artifacts/store-location.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { firstPartHeader } from "#api/logs/parts.ts";
import { isDeleting } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { logBudgetOf } from "#api/runtimes/spec.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { agentsAmong } from "#sdk/artifacts/artifact-pods.ts";
import { getOver } from "#sdk/artifacts/http-over.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import { errorMessage } from "#util/error-message.ts";
import { type AgentLog, type KeptAttempts, type KeptLogs, LogUnavailableError, NoAgentError } from "../logs/ports.ts";
import type { StoreAgentDeps } from "../store-agents.ts";
import { describeWait, isAgentExpected, isLongReady, listPodsOfStore, requestTemporaryPod } from "../temporary-pod.ts";
import { type FetchAttempt, keptLog } from "./kept-log.ts";

/** The number of agents to try for one log, and how long each has to start responding, in milliseconds. */
const maxAgents = 3;
const responseTimeoutMs = 15_000;
/** An agent that takes this long to fail is probably on a lost node. It is tried last for a while. */
const slowFailureMs = 2000;
const avoidMs = 30_000;

const storesLogs = ({ metadata }: Pod): boolean => metadata.labels?.[labels.keepsLogs] !== undefined;

/** An agent has responded, but could not read its store. */
class StoreError extends Error {}

/** The result of asking the agents of one store. An empty result means that the store does not have the log. */
interface Lookup {
  readonly log?: AgentLog | undefined;
  readonly error?: LogUnavailableError;
  /** No agent has responded, so the agents of other Runtimes are worth asking. */
  readonly isUnreachable?: boolean;
}

/** By the location of the store. */
type Lookups = Map<string | undefined, Lookup>;

const firstError = (lookups: Lookups) => lookups.values().find(({ error }) => error !== undefined)?.error;

function unavailable({ pod, runtime }: KeptAttempts, cause: unknown, mayBeStarting: boolean): LogUnavailableError {
  const message = `the stored log of Pod ${pod} is temporarily unavailable: ${errorMessage(cause)}`;
  return mayBeStarting ? new NoAgentError(runtime, message) : new LogUnavailableError(message);
}

/**
 * Reads stored logs through an agent, because this service has neither the volumes nor the Secrets of any store. It
 * prefers the agents of the Run's Runtime, then any other agent of the same store, and then requests a temporary Pod.
 */
export function keptLogs(deps: StoreAgentDeps): KeptLogs {
  const { client, clock } = deps;
  /** The UIDs of the Pods to try last, and until when. */
  const avoided = new Map<string, number>();

  /** Returns the response of the first agent that can read its store. */
  async function ask(agents: readonly Pod[], wanted: KeptAttempts, signal: AbortSignal): Promise<Lookup> {
    for (const [uid, until] of avoided) if (until <= clock.monotonic()) avoided.delete(uid);
    const rankOf = ({ metadata }: Pod) => Number(avoided.has(metadata.uid));

    let failure: unknown = "no agent is running";
    const asked = agents.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, maxAgents);
    for (const pod of asked) {
      const startedAt = clock.monotonic();
      try {
        return { log: await keptLog(wanted, fetcher(deps, pod, wanted), signal) };
      } catch (error) {
        if (!(failure instanceof StoreError)) failure = error;
        if (clock.monotonic() - startedAt >= slowFailureMs) avoided.set(pod.metadata.uid, clock.monotonic() + avoidMs);
      }
    }

    const isUnreachable = !(failure instanceof StoreError);
    // Waiting does not help if an agent that started long ago is unreachable, for example behind a NetworkPolicy.
    const mayBeStarting = isUnreachable && !asked.some((pod) => isLongReady(pod, clock.now()));
    return { error: unavailable(wanted, failure, mayBeStarting), isUnreachable };
  }

  /** Returns one Runtime for each store that can have the log. The store of a deleted Runtime is unknown. */
  async function runtimesToAsk({ namespace, runtime: name }: KeptAttempts, signal: AbortSignal): Promise<Runtime[]> {
    const own = await ignoreNotFound(client.of(runtimes).get({ namespace, name }, signal));
    const all = own && !isDeleting(own) ? [own] : (await client.of(runtimes).list({ namespace, signal })).items;
    const storing = all.filter((runtime) => !isDeleting(runtime) && logBudgetOf(runtime.spec) > 0);
    const byStore = Map.groupBy(storing, ({ spec }) => describeStore(spec.artifactStore));
    return [...byStore.values()].flatMap((sameStore) => sameStore.slice(0, 1));
  }

  /** Asks the remaining agents of a Runtime's store, and requests a temporary Pod if none responds. */
  async function askStoreOf(runtime: Runtime, wanted: KeptAttempts, signal: AbortSignal): Promise<Lookup> {
    const podsOfStore = await listPodsOfStore(client, runtime, { labelSelector: labels.keepsLogs, signal });
    const unasked = podsOfStore.filter(({ metadata }) => metadata.labels?.[labels.runtime] !== wanted.runtime);

    const lookup = await ask(agentsAmong(unasked), wanted, signal);
    if (!(lookup.error instanceof NoAgentError)) return lookup;

    try {
      if (!isAgentExpected(runtime, podsOfStore, clock.now())) await requestTemporaryPod(deps, runtime);
    } catch (error) {
      const message = `could not request a Pod of Runtime "${runtime.metadata.name}" to read the stored log: ${errorMessage(error)}`;
      return { error: new LogUnavailableError(message, { cause: error }) };
    }

    const { name } = runtime.metadata;
    const deletion = name === wanted.runtime ? "" : `Runtime ${wanted.runtime} was deleted; `;
    return { error: unavailable({ ...wanted, runtime: name }, deletion + describeWait(runtime), true) };
  }

  /** @param lookups the results that the agents of the Run's Runtime have returned */
  async function openElsewhere(
    lookups: Lookups,
    wanted: KeptAttempts,
    signal: AbortSignal,
  ): Promise<AgentLog | undefined> {
    for (const runtime of await runtimesToAsk(wanted, signal)) {
      const store = describeStore(runtime.spec.artifactStore);
      const earlier = lookups.get(store);
      if (earlier !== undefined && !earlier.isUnreachable) continue;

      const lookup = await askStoreOf(runtime, wanted, signal);
      if (lookup.log !== undefined) return lookup.log;
      // The failure of an agent that was asked explains more than the wait for another one.
      if (earlier === undefined || !(lookup.error instanceof NoAgentError)) lookups.set(store, lookup);
    }

    const error = firstError(lookups);
    if (error !== undefined) throw error;
    return undefined;
  }

  return {
    async isRuntimeDeleted(namespace, name, signal) {
      const runtime = await ignoreNotFound(client.of(runtimes).get({ namespace, name }, signal));
      return runtime === undefined || isDeleting(runtime);
    },

    async open(wanted, signal) {
      const { namespace } = wanted;
      const labelSelector = `${labels.runtime}=${wanted.runtime}`;
      const { items } = await client.of(pods).list({ namespace, labelSelector, signal });
      const originalPod = items.find(({ metadata }) => metadata.name === wanted.pod);
      if (originalPod !== undefined && !storesLogs(originalPod)) return (await ask([originalPod], wanted, signal)).log;

      const others = agentsAmong(items.filter(storesLogs)).filter((pod) => pod !== originalPod);
      // The Pod that printed the log has it before the store does, even while it drains.
      const agents = originalPod === undefined ? others : [originalPod, ...others];
      const lookups: Lookups = new Map();
      // While the Runtime's store is being changed, the log can be in either store.
      for (const [store, sameStore] of Map.groupBy(agents, (pod) => describeStore(storeOfPod(pod)))) {
        const lookup = await ask(sameStore, wanted, signal);
        if (lookup.log !== undefined) return lookup.log;

        lookups.set(store, lookup);
      }

      // Only the Pod that printed the log is known to have used the right store.
      const isMissing = originalPod !== undefined && firstError(lookups) === undefined;
      return isMissing ? undefined : openElsewhere(lookups, wanted, signal);
    },
  };
}

function fetcher(
  { link, clock }: StoreAgentDeps,
  { metadata, status }: Pod,
  { namespace, runUid }: KeptAttempts,
): FetchAttempt {
  return async (attempt, signal, firstPart) => {
    const connection = await link({ namespace, name: metadata.name, uid: metadata.uid, ip: status?.podIP });
    const cancel = clock.after(responseTimeoutMs, () =>
      connection.destroy(new Error("the artifact store did not respond")),
    );
    try {
      const headers = { [firstPartHeader]: String(firstPart) };
      const { code, body } = await getOver(connection, `/runs/${runUid}/logs/${attempt}`, headers, signal);
      if (code === 200) return body;

      const { value: errorText } = await body[Symbol.asyncIterator]().next();
      connection.destroy();
      if (code === 404) return undefined;
      throw new StoreError(String(errorText ?? code).slice(0, 500));
    } finally {
      cancel();
    }
  };
}
