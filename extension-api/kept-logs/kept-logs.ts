import { labels } from "#api/labels.ts";
import { describeStore } from "#api/store-location.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { asError } from "#kube/outcome.ts";
import { agentsAmong } from "#sdk/artifacts/artifact-pods.ts";
import { getOver } from "#sdk/artifacts/http-over.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import { type KeptAttempts, type KeptLogs, LogUnavailableError } from "../logs/ports.ts";
import type { StoreAgentDeps } from "../store-agents.ts";
import { type FetchAttempt, keptLog } from "./kept-log.ts";

/** The number of agents to try for one log, and how long each has to start responding, in milliseconds. */
const maxAgents = 3;
const answerMs = 15_000;

/**
 * Reads stored logs through an agent of their Runtime, because this service has neither the volumes nor the Secrets of any
 * store.
 */
export function keptLogs(deps: StoreAgentDeps): KeptLogs {
  return {
    async open(wanted, signal) {
      const { namespace, runtime } = wanted;
      const labelSelector = `${labels.runtime}=${runtime},${labels.keepsLogs}`;
      const { items } = await deps.client.of(pods).list({ namespace, labelSelector, signal });
      if (items.every(({ metadata }) => metadata.deletionTimestamp !== undefined)) return undefined;
      // The Pod that printed the log has it before the store does.
      const isOwn = ({ metadata }: Pod) => Number(metadata.name === wanted.pod);
      const agents = agentsAmong(items).sort((a, b) => isOwn(b) - isOwn(a));
      let why = agents.length === 0 ? `no agent of Runtime ${runtime} is running yet` : undefined;
      // While the Runtime's store is being changed, the log can be in either store.
      for (const sameStore of Map.groupBy(agents, (pod) => describeStore(storeOfPod(pod))).values()) {
        try {
          const log = await openThrough(deps, sameStore.slice(0, maxAgents), wanted, signal);
          if (log !== undefined) return log;
        } catch (error) {
          why = asError(error).message;
        }
      }
      if (why === undefined) return undefined;
      throw new LogUnavailableError(`the stored log of Pod ${wanted.pod} is temporarily unavailable: ${why}`);
    },
  };
}

/** Returns the response of the first agent that can read its store. */
async function openThrough(deps: StoreAgentDeps, agents: readonly Pod[], wanted: KeptAttempts, signal: AbortSignal) {
  let failure: unknown;
  for (const pod of agents) {
    try {
      return await keptLog(wanted, fetcher(deps, pod, wanted), signal);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

function fetcher(
  { link, clock }: StoreAgentDeps,
  { metadata, status }: Pod,
  { namespace, runUid }: KeptAttempts,
): FetchAttempt {
  return async (attempt, signal) => {
    const connection = await link({ namespace, name: metadata.name, uid: metadata.uid, ip: status?.podIP });
    const cancel = clock.after(answerMs, () => connection.destroy(new Error("the artifact store did not respond")));
    try {
      const { code, body } = await getOver(connection, `/runs/${runUid}/logs/${attempt}`, {}, signal);
      if (code === 200) return body;
      const { value: words } = await body[Symbol.asyncIterator]().next();
      connection.destroy();
      if (code === 404) return undefined;
      throw new Error(String(words ?? code).slice(0, 500));
    } finally {
      cancel();
    }
  };
}
