import { completionsOf, isBatchDone } from "#api/batches.ts";
import { checkSchema } from "#api/check-schema.ts";
import { type ResultsPage, ResultsQuery } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batches, runtimes } from "#api/resources.ts";
import { agentResultsPath, type ResultsRequest } from "#api/results-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { askStoreAgent, type StoreAgentDeps } from "../store-agents.ts";

const maxWaitMs = 1000;

const awaitsResults = (batch: Batch): boolean => !batch.status?.ledger?.segments && !isBatchDone(batch);

/**
 * Passes an authorized request of the Results API to an agent of the Batch's Runtime.
 *
 * @throws StatusError
 */
export async function relayResults(
  deps: StoreAgentDeps,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  input: unknown,
): Promise<ResultsPage> {
  const problem = checkSchema(ResultsQuery, input);
  if (problem !== undefined) throw new StatusError(failure(400, "BadRequest", `${problem.field}: ${problem.message}`));
  const query = input as ResultsQuery;
  const batch = await deps.client.of(batches).get({ namespace, name });
  const runtime = { namespace, name: batch.spec.runtime };
  const isEarly = query.wait === "true" && awaitsResults(batch);
  const body = Promise.resolve(isEarly ? withFirstResults(deps, batch) : batch).then((last) => requestOf(last, query));
  try {
    return await askStoreAgent(deps, runtime, { path: agentResultsPath, body, purpose: "read the results" });
  } catch (error) {
    // The Runtime is read only to explain a failure, which keeps a request to the API server out of every page.
    if ((await deps.client.of(runtimes).get(runtime)).spec.artifactStore === undefined) {
      const message = `the results of Batch "${name}" are not kept, because Runtime "${runtime.name}" has no artifact store; set spec.artifactStore in the Runtime`;
      throw new StatusError(failure(409, "Conflict", message));
    }
    // The Batch is about to start the Runtime's Pods, so the client must not request a temporary Pod.
    if (isEarly && error instanceof StatusError && error.code === 503) {
      throw new StatusError(failure(503, "ServiceUnavailable", `Batch "${name}" has no results yet; try again later`));
    }
    throw error;
  }
}

const requestOf = (batch: Batch, query: ResultsQuery): ResultsRequest => ({
  uid: batch.metadata.uid,
  attempt: batch.status?.attempt ?? 1,
  completions: completionsOf(batch.spec),
  hasEnded: isBatchDone(batch),
  ledger: batch.status?.ledger,
  query,
});

/** Returns the first version of a Batch that has results, or the same version if none arrives in time. */
async function withFirstResults({ client, clock }: StoreAgentDeps, batch: Batch): Promise<Batch> {
  const { namespace, name, resourceVersion } = batch.metadata;
  const over = new AbortController();
  const cancel = clock.after(maxWaitMs, () => over.abort());
  try {
    const selection = { namespace, fieldSelector: `metadata.name=${name}`, resourceVersion, signal: over.signal };
    for await (const event of await client.of(batches).watch(selection)) {
      if (event.type === "MODIFIED" && !awaitsResults(event.object)) return event.object;
      if (event.type === "DELETED" || event.type === "ERROR") break;
    }
  } catch {
    // Waiting only saves time. Without it, the client gets an empty page and asks again.
  } finally {
    cancel();
    over.abort();
  }
  return batch;
}
