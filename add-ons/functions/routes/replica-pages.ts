/**
 * Reads the pages of a Function's deleted replicas through an agent. The pages are ControllerRevisions, and RBAC could
 * not keep this service from reading all the others in the cluster.
 */

import { getOver } from "#agent-link/http-over.ts";
import { agentReplicaPagePath, type PastReplica, replicaPageName } from "#api/functions/past-replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import { labels } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { logBudgetOf } from "#api/runtimes/spec.ts";
import { LogUnavailableError, NoAgentError } from "#extension-api/logs/ports.ts";
import { agentsAmong } from "#extension-api/running-agents.ts";
import { type StoreAgentDeps, withAgent } from "#extension-api/store-agents.ts";
import { describeWait, isLongReady, requestTemporaryPod } from "#extension-api/temporary-pod.ts";
import { readAll } from "#files/bytes.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { errorMessage } from "#util/error-message.ts";

/** The number of agents to try for one page, and how long each has to respond, in milliseconds. */
const maxAgents = 3;
const responseTimeoutMs = 10_000;

/** Returns the records of a page, or undefined if it was deleted or no log can be left. @throws LogUnavailableError */
export type ReadPage = (
  owner: FunctionResource,
  name: string,
  signal: AbortSignal,
) => Promise<PastReplica[] | undefined>;

export function replicaPages(deps: StoreAgentDeps): ReadPage {
  // Clients read the logs of many replicas in a row, and a page never changes.
  const recent = new BoundedMap<string, PastReplica[]>(16);
  return async (owner, name, signal) => {
    const key = `${owner.metadata.uid}/${name}`;
    const replicas = recent.get(key) ?? (await askAgents(deps, owner, name, signal));
    if (replicas !== undefined) recent.set(key, replicas);
    return replicas;
  };
}

async function askAgents(
  deps: StoreAgentDeps,
  owner: FunctionResource,
  name: string,
  signal: AbortSignal,
): Promise<PastReplica[] | undefined> {
  const { namespace } = owner.metadata;
  const labelSelector = `${labels.runtime},!${labels.isolation}`;
  // The API server's cache is recent enough, because several agents are tried and clients retry.
  const { items } = await deps.client.of(pods).list({ namespace, labelSelector, resourceVersion: "0", signal });
  const agents = agentsAmong(items);

  let failure: LogUnavailableError | undefined;
  let mayBeStarting = true;
  for (const pod of agents.slice(0, maxAgents)) {
    try {
      return await fetchPage(deps, pod, owner, name, signal);
    } catch (error) {
      failure = new LogUnavailableError(`Pod ${pod.metadata.name} could not look it up: ${errorMessage(error)}`);
      // Waiting does not help if an agent that started long ago is unreachable, for example behind a NetworkPolicy.
      if (isLongReady(pod, deps.clock.now())) mayBeStarting = false;
    }
  }

  const wait = mayBeStarting ? await startAgent(deps, owner, signal) : undefined;
  if (wait ?? failure) throw wait ?? failure;
  return undefined;
}

/** Requests a temporary Pod, and returns the error that makes clients wait. Without a store, no log outlives its Pod. */
async function startAgent(
  deps: StoreAgentDeps,
  { metadata: { namespace }, spec }: FunctionResource,
  signal: AbortSignal,
): Promise<NoAgentError | undefined> {
  const { items } = await deps.client.of(runtimes).list({ namespace, signal });
  const storing = items.filter(({ metadata, spec }) => !metadata.deletionTimestamp && logBudgetOf(spec) > 0);
  // The same Pod can then read the log.
  const runtime = storing.find(({ metadata }) => metadata.name === spec.template.spec.runtime) ?? storing[0];
  if (runtime === undefined) return undefined;

  await requestTemporaryPod(deps, runtime);
  const message = `the log of a deleted replica is temporarily unavailable: ${describeWait(runtime)}`;
  return new NoAgentError(runtime.metadata.name, message);
}

function fetchPage(
  deps: StoreAgentDeps,
  pod: Pod,
  { metadata: { uid } }: FunctionResource,
  name: string,
  signal: AbortSignal,
): Promise<PastReplica[] | undefined> {
  return withAgent(deps, pod, responseTimeoutMs, async (connection) => {
    const { code, body } = await getOver(connection, agentReplicaPagePath(uid, name), {}, signal);
    const text = (await readAll(body)).toString();
    connection.destroy();
    if (code === 404) return undefined;
    if (code !== 200) throw new Error(text.slice(0, 500));
    // The records select the log that a user receives, so an agent must not be able to invent them.
    if (replicaPageName(uid, text) !== name) throw new Error("the agent returned a different page");
    return JSON.parse(text);
  });
}
