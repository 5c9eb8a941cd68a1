import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { ItemResult, type ResultsPage } from "#api/gateway/batches.ts";
import { formatIndexes, lowest } from "#api/index-set.ts";
import { unpackIndexes } from "#api/packed-indexes.ts";
import { batches } from "#api/resources.ts";
import { resultsPath } from "#api/results-api.ts";
import type { Clock } from "#kube/ports.ts";
import { addRoute } from "#process/routes.ts";
import { requestFromStore } from "#sdk/source/upload.ts";
import type { CallerOf } from "./authentication.ts";

const maxFailures = 100;
const maxOutputLength = 4096;
/** With a slow store, the response has the failures that were found in this time. */
const maxReadMs = 20_000;

/** Adds the route for the failed items of a Batch. */
export function addBatchRoutes(app: FastifyInstance, callerOf: CallerOf, clock: Clock): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/failed-items/:namespace/:name",
      operationId: "getFailedItems",
      summary: `Returns up to ${maxFailures} failed items of a Batch, each with the end of its standard error`,
      query: Type.Object({
        version: Type.Optional(Type.String({ description: "Distinguishes requests.", maxLength: 64 })),
      }),
      responses: { 200: { description: "The results, by index.", schema: Type.Array(ItemResult) } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const { spec, status } = await client.of(batches).get({ namespace, name });
      const indexes = formatIndexes(lowest(unpackIndexes(status?.ledger?.failed), maxFailures));
      if (indexes === "") return [];
      const failures: ItemResult[] = [];
      const deadline = clock.monotonic() + maxReadMs;
      for (let page: ResultsPage | undefined; page?.more !== false && clock.monotonic() < deadline; ) {
        const query = { indexes, failed: "true", cursor: page?.cursor };
        const read = { method: "GET", path: resultsPath(namespace, name), query } as const;
        page = await requestFromStore<ResultsPage>({ client, clock, namespace }, spec.runtime, read);
        for (const line of page.results.split("\n").filter(Boolean)) {
          const { stdout: _stdout, outputs: _outputs, stderr = "", ...result } = JSON.parse(line) as ItemResult;
          failures.push({ ...result, stderr: stderr.slice(-maxOutputLength) });
        }
      }
      return failures;
    },
  );
}
