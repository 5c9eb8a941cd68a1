import { callerOf } from "#api/artifacts/expiry.ts";
import { batchFilesStamp } from "#api/artifacts/stamp.ts";
import { describeStore } from "#api/artifacts/store-location.ts";
import { completionsOf, isBatchDone, listedSpec } from "#api/batches/children.ts";
import { noStore, readLedger } from "#api/batches/ledger.ts";
import { agentResultsPath, type JobFiles, type ResultsRequest } from "#api/batches/results-api.ts";
import { type ResultsPage, ResultsQuery } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batches, runtimes } from "#api/resources.ts";
import { checkSchema } from "#api/schema/check.ts";
import { callStoreAgent, type StoreAgentDeps } from "#extension-api/store-agents.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isNoAgent } from "#sdk/logs/await-agent.ts";

const maxWaitMs = 1000;

const awaitsResults = (batch: Batch): boolean => !batch.status?.ledger?.segments && !isBatchDone(batch);

const discardsResults = (batch: Batch): boolean =>
  readLedger(batch.status?.ledger, completionsOf(listedSpec(batch))).store === noStore;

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
  const conflict = (problem: string) =>
    new StatusError(failure(409, "Conflict", `the results of Batch "${name}" ${problem}`));
  if (discardsResults(batch)) {
    throw conflict(
      `are not kept, because Runtime "${runtime.name}" has no artifact store, or had none when the Batch started; set spec.artifactStore in the Runtime, and create a new Batch`,
    );
  }

  // Until the first results are stored, the Batch can still choose another store, and any agent can return an empty
  // page.
  const store = batch.status?.ledger?.segments ? batch.status.ledger.store : undefined;
  const isEarly = query.wait === "true" && awaitsResults(batch);
  const body = Promise.resolve(isEarly ? withFirstResults(deps, batch) : batch).then((last) => requestOf(last, query));
  const readFrom = (store: string | undefined) =>
    callStoreAgent<ResultsPage>(deps, {
      namespace,
      runtime: runtime.name,
      store,
      path: agentResultsPath,
      body,
      // A Batch without results is about to start the Runtime's Pods.
      mayStartPod: !isEarly,
      problem: "could not read the results",
    });
  try {
    return await readFrom(store);
  } catch (error) {
    if (error instanceof StatusError && error.code === 400) throw error;

    // The Runtime is read only to explain a failure, which keeps a request to the API server out of every page.
    const current = describeStore((await deps.client.of(runtimes).get(runtime)).spec.artifactStore);
    if (store !== undefined && store !== current) {
      // The data may have been copied to the new store.
      return readFrom(current).catch((cause: unknown) => {
        if (current !== undefined && isNoAgent(cause)) throw cause;
        throw conflict(
          `are in ${store}, which is no longer the artifact store of Runtime "${runtime.name}"; restore its spec.artifactStore to read them`,
        );
      });
    }

    if (current === undefined) {
      throw conflict(
        `are not kept, because Runtime "${runtime.name}" has no artifact store; set spec.artifactStore in the Runtime`,
      );
    }

    if (isEarly && error instanceof StatusError && error.code === 503) {
      throw new StatusError(failure(503, "ServiceUnavailable", `Batch "${name}" has no results yet; try again later`));
    }

    throw error;
  }
}

const requestOf = (batch: Batch, query: ResultsQuery): ResultsRequest => ({
  uid: batch.metadata.uid,
  attempt: batch.status?.attempt ?? 1,
  completions: completionsOf(listedSpec(batch)),
  hasEnded: isBatchDone(batch),
  ledger: batch.status?.ledger,
  query,
  jobFiles: query.files === undefined ? undefined : jobFilesOf(batch),
});

function jobFilesOf(batch: Batch): JobFiles | undefined {
  const stamp = batchFilesStamp(batch);
  const caller = callerOf(batch);
  return stamp && caller && { stamp, caller: { name: caller.name, uid: caller.uid } };
}

/** Returns the first version of a Batch that has results, or the same version if none arrives in time. */
async function withFirstResults({ client, clock }: StoreAgentDeps, batch: Batch): Promise<Batch> {
  const { namespace, name, resourceVersion } = batch.metadata;
  const abortController = new AbortController();
  const cancel = clock.after(maxWaitMs, () => abortController.abort());
  try {
    const selection = {
      namespace,
      fieldSelector: `metadata.name=${name}`,
      resourceVersion,
      signal: abortController.signal,
    };
    for await (const event of await client.of(batches).watch(selection)) {
      if (event.type === "MODIFIED" && !awaitsResults(event.object)) return event.object;
      if (event.type === "DELETED" || event.type === "ERROR") break;
    }
  } catch {
    // Waiting only saves time. Without it, the client gets an empty page and asks again.
  } finally {
    cancel();
    abortController.abort();
  }

  return batch;
}
