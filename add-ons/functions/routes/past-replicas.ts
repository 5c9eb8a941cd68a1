/** Lets the log service read the logs of the replicas that a Function has deleted. */

import { replicaIndex } from "#api/functions/replicas.ts";
import type { Run } from "#api/kinds/run.ts";
import { replicaName } from "#api/names.ts";
import { functions } from "#api/resources.ts";
import { loadPastReplicas } from "#clients/past-replicas.ts";
import { LogUnavailableError, NoAgentError, type Runs } from "#extension-api/logs/ports.ts";
import type { StoreAgentDeps } from "#extension-api/store-agents.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { errorMessage } from "#util/error-message.ts";
import { type ReadPage, replicaPages } from "./replica-pages.ts";

/** The name of a replica starts with at most 40 characters of its Function's name. */
const replicaForm = /^(.{1,40})-[0-9a-z]{8}-\d+$/;

/** Returns Runs in which a deleted replica still exists, as a finished Run. */
export function withPastReplicas(runs: Runs, deps: StoreAgentDeps): Runs {
  const readPage = replicaPages(deps);
  return {
    ...runs,
    get: (namespace, name, signal) =>
      runs.get(namespace, name, signal).catch(async (error: unknown) => {
        if (!isNotFound(error)) throw error;

        const past = await findPastReplica(deps.client, readPage, namespace, name, signal).catch((cause: unknown) => {
          if (cause instanceof NoAgentError) throw cause;
          throw new LogUnavailableError(`could not look up Run ${name}: ${errorMessage(cause)}`, { cause });
        });
        return past ?? Promise.reject(error);
      }),
  };
}

async function findPastReplica(
  client: Client,
  readPage: ReadPage,
  namespace: string,
  name: string,
  signal: AbortSignal,
): Promise<Run | undefined> {
  const prefix = replicaForm.exec(name)?.[1];
  if (prefix === undefined) return undefined;

  const index = replicaIndex(name);
  const isOwner = (metadata: Run["metadata"]) => replicaName(metadata, index) === name;
  const named = await ignoreNotFound(client.of(functions).get({ namespace, name: prefix }, signal));
  // A name that was truncated also loses the hyphens at its end.
  const mayBeTruncated = prefix.length > 32 && !(named && isOwner(named.metadata));
  const candidates = mayBeTruncated ? (await client.of(functions).list({ namespace, signal })).items : [named];
  const owner = candidates.find((candidate) => candidate && isOwner(candidate.metadata));
  if (owner === undefined) return undefined;

  const records = await loadPastReplicas(client, owner, {
    signal,
    readPage: (page) => readPage(owner, page, signal),
    only: ({ minIndex, maxIndex }) => minIndex <= index && index <= maxIndex,
  });
  const record = records.find((past) => past.name === name);
  if (record === undefined) return undefined;

  const { uid, runtime, pod, attempt, startTime, endTime } = record;
  return {
    metadata: { namespace, name, uid, resourceVersion: "0", creationTimestamp: startTime },
    spec: { runtime },
    status: { phase: "Succeeded", assignedPod: pod, attempt, startTime, completionTime: endTime },
  };
}
