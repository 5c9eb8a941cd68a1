import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { ItemResult, type ResultsPage } from "#api/gateway/batches.ts";
import { batches } from "#api/resources.ts";
import { resultsPath } from "#api/results-api.ts";
import type { Clock } from "#kube/ports.ts";
import { addRoute } from "#process/routes.ts";
import { requestFromStore } from "#sdk/source/upload.ts";
import type { CallerOf } from "./authentication.ts";

const maxFailures = 100;
const maxOutputLength = 4096;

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
      const { spec } = await client.of(batches).get({ namespace, name });
      const failures: ItemResult[] = [];
      for (let page: ResultsPage | undefined; page?.more !== false && failures.length < maxFailures; ) {
        const query = { order: "finished", failed: "true", cursor: page?.cursor };
        const read = { method: "GET", path: resultsPath(namespace, name), query } as const;
        page = await requestFromStore<ResultsPage>({ client, clock, namespace }, spec.runtime, read);
        for (const line of page.results.split("\n", maxFailures - failures.length).filter(Boolean)) {
          const { stdout: _stdout, outputs: _outputs, stderr = "", ...result } = JSON.parse(line) as ItemResult;
          failures.push({ ...result, stderr: stderr.slice(-maxOutputLength) });
        }
      }
      return failures.sort((a, b) => a.index - b.index);
    },
  );
}
