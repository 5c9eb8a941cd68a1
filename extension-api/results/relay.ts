import { completionsOf, isBatchDone } from "#api/batches.ts";
import { checkSchema } from "#api/check-schema.ts";
import { type ResultsPage, ResultsQuery } from "#api/gateway/batches.ts";
import { batches, runtimes } from "#api/resources.ts";
import { agentResultsPath, type ResultsRequest } from "#api/results-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { askStoreAgent, type StoreAgentDeps } from "../store-agents.ts";

/**
 * Passes an authorized request of the Results API to an agent of the Batch's Runtime.
 *
 * @throws StatusError
 */
export async function relayResults(
  deps: StoreAgentDeps,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  query: unknown,
): Promise<ResultsPage> {
  const problem = checkSchema(ResultsQuery, query);
  if (problem !== undefined) throw new StatusError(failure(400, "BadRequest", `${problem.field}: ${problem.message}`));
  const batch = await deps.client.of(batches).get({ namespace, name });
  const { metadata, spec, status } = batch;
  const runtime = { namespace, name: spec.runtime };
  const request: ResultsRequest = {
    uid: metadata.uid,
    attempt: status?.attempt ?? 1,
    completions: completionsOf(spec),
    hasEnded: isBatchDone(batch),
    ledger: status?.ledger,
    query: query as ResultsQuery,
  };
  const { artifactStore } = (await deps.client.of(runtimes).get(runtime)).spec;
  if (artifactStore === undefined) {
    const message = `the results of Batch "${name}" are not kept, because Runtime "${spec.runtime}" has no artifact store; set spec.artifactStore in the Runtime`;
    throw new StatusError(failure(409, "Conflict", message));
  }
  return askStoreAgent(deps, runtime, { path: agentResultsPath, body: request, purpose: "read the results" });
}
