import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { archivable, archivedResource } from "#api/archive/api.ts";
import { workflowRuns } from "#api/resources.ts";
import { Closed, Flag, Text } from "#api/schema/contract.ts";
import { listArchived, readArchivedFamily } from "#clients/archive-client.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { readAdoptedRuns } from "#sdk/workflows/adopted-runs.ts";
import type { CallerOf } from "./authentication.ts";
import { trimForList } from "./resources.ts";

const Objects = Type.Array(Type.Object({}));

/** Without an archive, or without permission to read it, pages show only the cluster. */
const ifVisible = <T>(reading: Promise<T>): Promise<T | undefined> =>
  reading.catch((error: unknown) => (isNotFound(error) || isForbidden(error) ? undefined : Promise.reject(error)));

/** Adds the routes that read the archive, which cannot be watched. */
export function addArchiveRoutes(app: FastifyInstance, callerOf: CallerOf): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/archive",
      operationId: "listArchivedWorkflowRuns",
      summary: "Lists archived WorkflowRuns, newest first",
      query: Closed({
        namespace: Type.Optional(Text("The namespace. Default: all namespaces.")),
        fieldSelector: Type.Optional(Text("A field selector of the Archive API.")),
        limit: Type.Integer({ description: "The maximum number of runs.", minimum: 1, maximum: 2000 }),
      }),
      responses: {
        200: {
          description: "The runs.",
          schema: Type.Object({ items: Objects, hasMore: Flag("Whether older runs match.") }),
        },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      return (await ifVisible(listArchived(client, request.query))) ?? { items: [], hasMore: false };
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/archive/:resource/:namespace/:name",
      operationId: "findArchivedObject",
      summary: "Finds an archived object by its name or UID",
      responses: { 200: { description: "A list with the object, or an empty list.", schema: Objects } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const resource = archivable.find(({ plural }) => plural === request.params.resource);
      const found = resource && (await ifVisible(client.of(archivedResource(resource)).get(request.params)));
      return found === undefined ? [] : [{ ...found, kind: resource?.kind }];
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/archived-family/:namespace/:uid",
      operationId: "getArchivedFamily",
      summary: "Returns the called runs and the Runs of an archived WorkflowRun",
      responses: { 200: { description: "The objects.", schema: Type.Object({ calledRuns: Objects, runs: Objects }) } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { calledRuns, runs } = await readArchivedFamily(client, request.params);
      return { calledRuns: [...calledRuns], runs: runs.map((run) => trimForList("runs", run)) };
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/adopted-runs/:namespace/:name",
      operationId: "listAdoptedRuns",
      summary: "Returns the called runs that a WorkflowRun has adopted, from the cluster or the archive",
      responses: { 200: { description: "The WorkflowRuns.", schema: Objects } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      return readAdoptedRuns(await client.of(workflowRuns).get(request.params), client);
    },
  );
}
