import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { unpackIndexes } from "#api/batches/packed-indexes.ts";
import { resultsPath } from "#api/batches/results-api.ts";
import { ItemResult, type ResultsPage } from "#api/gateway/batches.ts";
import { batches } from "#api/resources.ts";
import { addRoute } from "#process/routes.ts";
import { readBatchErrors } from "#sdk/batch-errors.ts";
import { changeBatch, retryBatch } from "#sdk/batches/batches.ts";
import { awaitAgent } from "#sdk/logs/await-agent.ts";
import { pick } from "#sdk/pick.ts";
import { requestFromStore } from "#sdk/source/upload.ts";
import type { Clock, Random } from "#system/ports.ts";
import { formatIndexes, lowest } from "#util/index-set.ts";
import { BatchPermissions, ItemErrors } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";
import { isCallerAllowed } from "./permissions.ts";

const maxFailures = 100;
const maxOutputLength = 4096;
/** With a slow store, the response has the failures that were found in this time. */
const maxReadMs = 20_000;

const query = Type.Object({
  version: Type.Optional(Type.String({ description: "Distinguishes requests.", maxLength: 64 })),
});

/** Adds the routes that cancel and retry a Batch, and read the errors of its items. */
export function addBatchRoutes(
  app: FastifyInstance,
  callerOf: CallerOf,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/rights/:namespace/batches/:name",
      operationId: "getBatchPermissions",
      summary: "Returns what the user may do with a Batch",
      responses: { 200: { description: "The permissions.", schema: BatchPermissions } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const batch = { ...request.params, group: batches.group, resource: batches.plural };
      return { change: await isCallerAllowed(client, { ...batch, verb: "patch" }) };
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/batches/:namespace/:name/cancel",
      operationId: "cancelBatch",
      summary: "Cancels a Batch",
      responses: { 204: { description: "The cancellation was requested." } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      await changeBatch(request.params.name, { cancel: true }, { client, namespace: request.params.namespace });
      return reply.code(204).send();
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/batches/:namespace/:name/retry",
      operationId: "retryBatch",
      summary: "Runs the failed and unfinished items of a Batch again",
      responses: { 204: { description: "Another attempt was requested." } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      await retryBatch(request.params.name, { client, namespace: request.params.namespace });
      return reply.code(204).send();
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/item-errors/:namespace/:name",
      operationId: "getItemErrors",
      summary: "Returns the errors of a Batch's failed items, grouped by cause",
      query,
      responses: { 200: { description: "The groups.", schema: ItemErrors } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const batch = await client.of(batches).get({ namespace, name });
      const deadline = new AbortController();
      const cancel = clock.after(maxReadMs, () => deadline.abort());
      return readBatchErrors(batch, { client, namespace, clock, random }, deadline.signal).finally(cancel);
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/failed-items/:namespace/:name",
      operationId: "getFailedItems",
      summary: `Returns up to ${maxFailures} failed items of a Batch, each with the end of its standard error`,
      query,
      responses: { 200: { description: "The results, by index.", schema: Type.Array(ItemResult) } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const { status } = await client.of(batches).get({ namespace, name });
      const indexes = formatIndexes(lowest(unpackIndexes(status?.ledger?.failed), maxFailures));
      if (indexes === "") return [];

      const failures: ItemResult[] = [];
      const disconnected = new AbortController();
      reply.raw.once("close", () => disconnected.abort());
      const deadline = clock.monotonic() + maxReadMs;
      for (let page: ResultsPage | undefined; page?.more !== false && clock.monotonic() < deadline; ) {
        const selection = { indexes, failed: "true", cursor: page?.cursor };
        const read = { method: "GET", path: resultsPath(namespace, name), query: selection } as const;
        const send = () => requestFromStore<ResultsPage>(client, read);
        page = await awaitAgent({ clock, onAwaitingAgent() {} }, send, disconnected.signal);
        for (const line of page.results.split("\n").filter(Boolean)) {
          const { stdout: _stdout, outputs: _outputs, stderr = "", ...result } = JSON.parse(line) as ItemResult;
          // The list of an item's files can have megabytes.
          const error = result.error && pick(result.error, "reason", "message", "item");
          failures.push({ ...result, ...(error && { error }), stderr: stderr.slice(-maxOutputLength) });
        }
      }

      return failures;
    },
  );
}
