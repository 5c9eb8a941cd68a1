import { getOver } from "#agent-link/http-over.ts";
import { describeStore } from "#api/artifacts/store-location.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { firstPartHeader } from "#api/logs/parts.ts";
import { isDeleting } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { logBudgetOf } from "#api/runtimes/spec.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isNoAgent } from "#sdk/logs/await-agent.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import { errorMessage } from "#util/error-message.ts";
import { type AgentLog, type KeptAttempts, type KeptLogs, LogUnavailableError, NoAgentError } from "../logs/ports.ts";
import { agentsAmong } from "../running-agents.ts";
import { type AgentQuery, askStoreAgent, type StoreAgentDeps, withAgent } from "../store-agents.ts";
import { type FetchAttempt, keptLog } from "./kept-log.ts";

/** How long an agent has to start responding, in milliseconds. */
const responseTimeoutMs = 15_000;

const storesLogs = ({ metadata }: Pod): boolean => metadata.labels?.[labels.keepsLogs] !== undefined;

/** A store that can have the log, and the agents to ask for it. */
type Source = Pick<AgentQuery, "runtime" | "store" | "pods" | "firstPod">;

/** Reads stored logs through an agent. It looks in every store that the Run's Runtime may have used. */
export function keptLogs(deps: StoreAgentDeps): KeptLogs {
  const { client } = deps;

  /** Returns the Runtimes whose store can have the log. The store of a deleted Runtime is unknown. */
  async function runtimesToAsk({ namespace, runtime: name }: KeptAttempts, signal: AbortSignal): Promise<Runtime[]> {
    const own = await ignoreNotFound(client.of(runtimes).get({ namespace, name }, signal));
    const all = own && !isDeleting(own) ? [own] : (await client.of(runtimes).list({ namespace, signal })).items;
    return all.filter((runtime) => !isDeleting(runtime) && logBudgetOf(runtime.spec) > 0);
  }

  /** Yields the sources in the order in which to ask them. A store can appear more than once. */
  async function* sourcesOf(
    wanted: KeptAttempts,
    { items, firstPod }: { readonly items: readonly Pod[]; readonly firstPod: Pod | undefined },
    hasFailed: () => boolean,
    signal: AbortSignal,
  ): AsyncGenerator<Source> {
    const { runtime } = wanted;
    const storeOf = (pod: Pod) => describeStore(storeOfPod(pod));
    if (firstPod !== undefined) yield { runtime, store: storeOf(firstPod), firstPod, pods: items };

    // While the Runtime's store is being changed, the log can be in either store.
    for (const pod of agentsAmong(items.filter(storesLogs))) yield { runtime, store: storeOf(pod), pods: items };

    // Only the Pod that printed the log is known to have used the right store.
    if (firstPod !== undefined && !hasFailed()) return;

    for (const { metadata, spec } of await runtimesToAsk(wanted, signal))
      yield { runtime: metadata.name, store: describeStore(spec.artifactStore) };
  }

  /** Returns undefined if the store does not have the log. @throws LogUnavailableError */
  async function openIn(source: Source, wanted: KeptAttempts, signal: AbortSignal): Promise<AgentLog | undefined> {
    const deletion = source.runtime === wanted.runtime ? "" : `, and Runtime ${wanted.runtime} was deleted`;
    const problem = `the stored log of Pod ${wanted.pod} is temporarily unavailable${deletion}`;
    const query = { ...source, namespace: wanted.namespace, accepts: storesLogs, problem, signal };
    try {
      return await askStoreAgent(deps, query, (pod) => keptLog(wanted, fetcher(deps, pod, wanted), signal));
    } catch (error) {
      if (isNoAgent(error)) throw new NoAgentError(source.runtime, errorMessage(error));
      throw new LogUnavailableError(errorMessage(error), { cause: error });
    }
  }

  return {
    async isRuntimeDeleted(namespace, name, signal) {
      const runtime = await ignoreNotFound(client.of(runtimes).get({ namespace, name }, signal));
      return runtime === undefined || isDeleting(runtime);
    },

    async open(wanted, signal) {
      const labelSelector = `${labels.runtime}=${wanted.runtime}`;
      const { items } = await client.of(pods).list({ namespace: wanted.namespace, labelSelector, signal });
      // The Pod that printed the log has it before the store does, even while it drains.
      const firstPod = items.find(({ metadata }) => metadata.name === wanted.pod);
      if (firstPod !== undefined && !storesLogs(firstPod))
        return keptLog(wanted, fetcher(deps, firstPod, wanted), signal).catch(() => undefined);

      // These stores lack the log, or are about to get an agent.
      const settledStores = new Set<string | undefined>();
      // After a failure, another Runtime may still reach the same store.
      const asked = new Set<string>();
      const errors: unknown[] = [];
      for await (const source of sourcesOf(wanted, { items, firstPod }, () => errors.length > 0, signal)) {
        const key = `${source.runtime}/${source.store}`;
        if (settledStores.has(source.store) || asked.has(key)) continue;

        asked.add(key);
        try {
          const log = await openIn(source, wanted, signal);
          if (log !== undefined) return log;

          settledStores.add(source.store);
        } catch (error) {
          errors.push(error);
          if (error instanceof NoAgentError) settledStores.add(source.store);
        }
      }

      if (errors.length > 0) throw errors[0];
      return undefined;
    },
  };
}

function fetcher(deps: StoreAgentDeps, pod: Pod, { runUid }: KeptAttempts): FetchAttempt {
  return (attempt, signal, firstPart) =>
    withAgent(deps, pod, responseTimeoutMs, async (connection) => {
      const headers = { [firstPartHeader]: String(firstPart) };
      const { code, body } = await getOver(connection, `/runs/${runUid}/logs/${attempt}`, headers, signal);
      if (code === 200) return body;

      const { value: errorText } = await body[Symbol.asyncIterator]().next();
      connection.destroy();
      if (code === 404) return undefined;
      throw new StatusError(failure(503, "ServiceUnavailable", String(errorText ?? code).slice(0, 500)));
    });
}
