/**
 * Passes a fixed list of the API server's paths through, so that a client needs one implementation for both servers.
 * Each request uses only the caller's token, and the gateway builds its path and query from validated parts.
 */

import { Type } from "@sinclair/typebox";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { archivedResource, archivedWorkflowRuns } from "#api/archive/api.ts";
import { resultsPath } from "#api/batches/results-api.ts";
import { ResultsPage, ResultsQuery } from "#api/gateway/batches.ts";
import type { Verb } from "#api/kind-access.ts";
import { type KindRecord, kindRecords } from "#api/kind-records.ts";
import { batches } from "#api/resources.ts";
import { Closed, Count, Flag, PassThrough } from "#api/schema/contract.ts";
import { Enum } from "#api/schema/kind.ts";
import type { ApiRequest } from "#kube/transport.ts";
import { addRoute, type Route } from "#process/routes.ts";
import { requestFromStore } from "#sdk/source/upload.ts";
import { tokenOf } from "#serving/access/access.ts";
import { authorizationOf } from "#serving/access/credentials.ts";
import type { TaskRouteDeps } from "../tasks/routes.ts";
import { relay } from "./relay.ts";

/** A name can never be `..` or contain a slash, so it cannot lead to another path. */
const Name = (description: string) =>
  Type.String({ description, maxLength: 253, pattern: "^[A-Za-z0-9][\\w.-]*$", "x-expected": "the name of an object" });
const inNamespace = Type.Object({ namespace: Name("The namespace.") });
const named = Type.Object({ ...inNamespace.properties, name: Name("The name of the object.") });

const Parameter = (description: string) => Type.Optional(Type.String({ description, maxLength: 4096 }));

const listQuery = Closed({
  labelSelector: Parameter("Selects objects by their labels."),
  fieldSelector: Parameter("Selects objects by their fields, such as `metadata.name=NAME`."),
  resourceVersion: Parameter("The version after which a watch starts."),
  limit: Type.Optional(Count("The maximum number of objects in a page.")),
  continue: Parameter("The token for the next page."),
  watch: Type.Optional(Flag("Whether to stream changes, one JSON event per line. Ignore empty lines.")),
  allowWatchBookmarks: Type.Optional(Flag("Whether a watch includes bookmark events.")),
  timeoutSeconds: Type.Optional(Count("The number of seconds after which a watch ends.")),
});

const writeQuery = Closed({
  fieldValidation: Type.Optional(Enum(["Strict", "Warn", "Ignore"], { description: "How to treat unknown fields." })),
  dryRun: Type.Optional(Enum(["All"], { description: "Validates the request without storing anything." })),
});

const noQuery = Closed({});

const mergePatch = "application/merge-patch+json";
const Json = (description: string) => PassThrough(Type.Object({}, { description }));
const returning = (code: number, description: string) => ({ [code]: { description, schema: Json(description) } });

function routeOf({ group, version, kind, plural }: KindRecord["resource"], verb: Verb): Route {
  const collectionRoute = { url: `/apis/${group}/${version}/namespaces/:namespace/${plural}`, params: inNamespace };
  const itemRoute = { url: `${collectionRoute.url}/:name`, params: named };
  const object = `The ${kind}, as the Kubernetes API represents it.`;
  const operationInfo = (summary: string) => ({ operationId: `${verb}${kind}Resource`, summary });
  switch (verb) {
    case "get":
      return {
        method: "GET",
        ...itemRoute,
        ...operationInfo(`Returns a ${kind}`),
        query: noQuery,
        responses: returning(200, object),
      };
    case "list": {
      const responses = returning(200, `A ${kind}List, or a stream of watch events.`);
      return {
        method: "GET",
        ...collectionRoute,
        ...operationInfo(`Lists or watches ${kind}s`),
        query: listQuery,
        responses,
      };
    }
    case "create": {
      const responses = returning(201, object);
      return {
        method: "POST",
        ...collectionRoute,
        ...operationInfo(`Creates a ${kind}`),
        query: writeQuery,
        body: Json(object),
        responses,
      };
    }
    case "patch": {
      const headers = Type.Object({ "content-type": Enum([mergePatch], { description: "The type of the patch." }) });
      const input = { query: writeQuery, headers, body: Json("A JSON merge patch.") };
      return {
        method: "PATCH",
        ...itemRoute,
        ...operationInfo(`Changes a ${kind}`),
        ...input,
        responses: returning(200, object),
      };
    }
    case "delete": {
      const input = { query: noQuery, body: Json("Optional DeleteOptions.") };
      const responses = returning(200, `The ${kind}, or a Status.`);
      return { method: "DELETE", ...itemRoute, ...operationInfo(`Deletes a ${kind}`), ...input, responses };
    }
  }
}

/** A client records its user in each WorkflowAction, and admission verifies that name. */
const selfReviewRoute: Route = {
  method: "POST",
  url: "/apis/authentication.k8s.io/v1/selfsubjectreviews",
  operationId: "createSelfSubjectReview",
  summary: "Returns the name of the caller",
  query: noQuery,
  body: Json("An empty SelfSubjectReview."),
  responses: returning(201, "The SelfSubjectReview, with the caller in `status.userInfo`."),
};

/** The pattern excludes all other ControllerRevisions. */
const jobPageRoute: Route = {
  method: "GET",
  url: "/apis/apps/v1/namespaces/:namespace/controllerrevisions/:name",
  params: Type.Object({
    ...inNamespace.properties,
    name: Type.String({
      description: "A name from `status.jobDetails.pages`.",
      pattern: "^jobs-[0-9a-f]{32}$",
      "x-expected": "the name of a page of jobs",
    }),
  }),
  operationId: "getJobPage",
  summary: "Returns a page of the jobs of a large WorkflowRun",
  query: noQuery,
  responses: returning(200, "The ControllerRevision."),
};

const resultsRoute = {
  method: "GET",
  url: resultsPath(":namespace", ":name"),
  params: named,
  operationId: "getBatchResults",
  summary: "Returns a page of the results of a Batch",
  query: ResultsQuery,
  responses: { 200: { description: "The page.", schema: ResultsPage } },
} as const;

function upstreamOf(route: Route, { method, params, query, body }: FastifyRequest): ApiRequest {
  const names = params as Readonly<Record<string, string>>;
  return {
    method: method as ApiRequest["method"],
    path: route.url.replace(/:(\w+)/g, (_, name: string) => encodeURIComponent(names[name] ?? "")),
    query: Object.fromEntries(Object.entries(query as object).map(([name, value]) => [name, String(value)])),
    ...(route.body && { body }),
    ...(method === "PATCH" && { contentType: mergePatch }),
  };
}

/** Adds the routes for the `gatewayVerbs` of each kind, for the archive, and for the results of Batches. */
export function addResourceRoutes(gateway: FastifyInstance, deps: Omit<TaskRouteDeps, "random">): void {
  addRoute(gateway, resultsRoute, ({ params: { namespace, name }, query, raw }) =>
    deps.callers.as(tokenOf(authorizationOf(raw)), async (client) => {
      const request = { method: "GET", path: resultsPath(namespace, name), query: { ...query } } as const;
      return requestFromStore<ResultsPage>(client, request);
    }),
  );
  const routes = Object.values(kindRecords).flatMap(({ resource, gatewayVerbs }) =>
    gatewayVerbs.map((verb) => routeOf(resource, verb)),
  );
  const archiveRoutes = [
    ...(["get", "list", "delete"] as const).map((verb) => routeOf(archivedWorkflowRuns, verb)),
    routeOf(archivedResource(batches), "get"),
  ];
  for (const route of [...routes, ...archiveRoutes, selfReviewRoute, jobPageRoute]) {
    addRoute(gateway, route, (request: FastifyRequest, reply: FastifyReply) =>
      deps.callers.as(tokenOf(authorizationOf(request.raw)), async ({ transport }) => {
        const upstream = upstreamOf(route, request);
        if (upstream.method !== "GET")
          return reply.code(upstream.method === "POST" ? 201 : 200).send(await transport.request(upstream));

        await relay(transport, upstream, reply, deps);
        return reply;
      }),
    );
  }
}
