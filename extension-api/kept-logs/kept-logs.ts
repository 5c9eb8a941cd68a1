import { describeStore } from "#api/artifacts/store-location.ts";
import { labels } from "#api/labels.ts";
import { firstPartHeader } from "#api/logs/parts.ts";
import { agentVersionOf, agentVersions } from "#api/runtimes/agent-version.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { asError } from "#kube/outcome.ts";
import { agentsAmong } from "#sdk/artifacts/artifact-pods.ts";
import { getOver } from "#sdk/artifacts/http-over.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import { type AgentLog, type KeptAttempts, type KeptLogs, LogUnavailableError } from "../logs/ports.ts";
import type { StoreAgentDeps } from "../store-agents.ts";
import { type FetchAttempt, keptLog } from "./kept-log.ts";

/** The number of agents to try for one log, and how long each has to start responding, in milliseconds. */
const maxAgents = 3;
const responseTimeoutMs = 15_000;
/** An agent that takes this long to fail is probably on a lost node. It is tried last for a while. */
const slowFailureMs = 2000;
const avoidMs = 30_000;

const storesLogs = ({ metadata }: Pod): boolean => metadata.labels?.[labels.keepsLogs] !== undefined;
const isTerminating = ({ metadata }: Pod): boolean => metadata.deletionTimestamp !== undefined;

/**
 * Reads stored logs through an agent of their Runtime, because this service has neither the volumes nor the Secrets of
 * any store.
 */
export function keptLogs(deps: StoreAgentDeps): KeptLogs {
  /** The UIDs of the Pods to try last, and until when. */
  const avoided = new Map<string, number>();

  /** Returns the response of the first agent that can read its store. */
  async function openThrough(
    agents: readonly Pod[],
    wanted: KeptAttempts,
    signal: AbortSignal,
  ): Promise<AgentLog | undefined> {
    const { clock } = deps;
    for (const [uid, until] of avoided) if (until <= clock.monotonic()) avoided.delete(uid);
    const rankOf = ({ metadata }: Pod) => Number(avoided.has(metadata.uid));
    let failure: unknown;
    for (const pod of agents.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, maxAgents)) {
      const startedAt = clock.monotonic();
      try {
        return await keptLog(wanted, fetcher(deps, pod, wanted), signal);
      } catch (error) {
        failure = error;
        if (clock.monotonic() - startedAt >= slowFailureMs) avoided.set(pod.metadata.uid, clock.monotonic() + avoidMs);
      }
    }
    throw failure;
  }

  return {
    async open(wanted, signal) {
      const { namespace, runtime } = wanted;
      const labelSelector = `${labels.runtime}=${runtime}`;
      const { items } = await deps.client.of(pods).list({ namespace, labelSelector, signal });
      const originalPod = items.find(({ metadata }) => metadata.name === wanted.pod);
      if (originalPod !== undefined && !storesLogs(originalPod)) {
        const hasCopy = agentVersionOf(originalPod) >= agentVersions.logCopies;
        return hasCopy ? openThrough([originalPod], wanted, signal).catch(() => undefined) : undefined;
      }
      const storing = items.filter(storesLogs);
      const others = agentsAmong(storing).filter((pod) => pod !== originalPod);
      // The Pod that printed the log has it before the store does, even while it drains.
      const agents = originalPod === undefined ? others : [originalPod, ...others];
      let why = agents.length === 0 ? `no agent of Runtime ${runtime} is running yet` : undefined;
      // While the Runtime's store is being changed, the log can be in either store.
      for (const sameStore of Map.groupBy(agents, (pod) => describeStore(storeOfPod(pod))).values()) {
        try {
          const log = await openThrough(sameStore, wanted, signal);
          if (log !== undefined) return log;
        } catch (error) {
          why = asError(error).message;
        }
      }
      if (why === undefined || storing.every(isTerminating)) return undefined;
      throw new LogUnavailableError(`the stored log of Pod ${wanted.pod} is temporarily unavailable: ${why}`);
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
      throw new Error(String(errorText ?? code).slice(0, 500));
    } finally {
      cancel();
    }
  };
}
