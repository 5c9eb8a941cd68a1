import { Type } from "@sinclair/typebox";
import Fastify from "fastify";
import { expect, test } from "vitest";
import { Closed, Count, Flag, Model, Text } from "#api/schema/contract.ts";
import { StatusError } from "#kube/transport.ts";
import { serveOpenApi } from "./openapi.ts";
import { addRoute, type Route } from "./routes.ts";

const echo = {
  method: "POST",
  url: "/things/:name",
  operationId: "echo",
  summary: "Returns the request",
  params: Type.Object({ name: Type.String({ maxLength: 3 }) }),
  query: Type.Partial(Type.Object({ limit: Count("A limit."), all: Flag("A flag."), tag: Type.Array(Type.String()) })),
  headers: Type.Object({ "x-key": Type.Optional(Type.String({ minLength: 2 })) }),
  body: Closed({ size: Type.Optional(Count("A size.")) }),
  responses: { 200: { description: "The request.", schema: Type.Object({}) } },
} as const satisfies Route;

function serve(...routes: readonly Route[]) {
  const server = Fastify();
  server.addContentTypeParser("text/plain", { parseAs: "buffer" }, (_, body, done) => done(null, body));
  server.setErrorHandler((error, _, reply) => reply.send(error instanceof StatusError ? error.status : error));
  const info = { title: "Things", version: "v1", description: "" };
  serveOpenApi(server, { url: "/openapi.json", info, security: ["token", {}], otherRoutes: [] });
  for (const route of routes) addRoute(server, route, ({ query, body }, reply) => reply.send({ query, body }));
  return server;
}

async function post(route: Route, path: string, body = "", headers = {}) {
  const request = { url: `/things/${path}`, body, headers: { "content-type": "text/plain", ...headers } };
  return (await serve(route).inject({ method: "POST", ...request })).json();
}

test("a handler receives the parsed query and body", async () => {
  expect(await post(echo, "a?limit=5&all=false&tag=1&other=2", '\ufeff{"size": 1}')).toEqual({
    query: { limit: 5, all: false, tag: ["1"], other: "2" },
    body: { size: 1 },
  });
});

test("a body may be empty only if it has no required field", async () => {
  expect(await post(echo, "a")).toMatchObject({ body: {} });
  const { message } = await post({ ...echo, body: Closed({ size: Count("A size.") }) }, "a");
  expect(message).toBe("the request body: is required; use an object");
});

test.each([
  ["long", "", {}, 'path parameter name: "long" is not valid; use a string of at most 3 characters'],
  ["a?limit=", "", {}, 'query parameter limit: "" is not valid; use an integer of at least 0'],
  ["a?limit=1&limit=2", "", {}, 'query parameter limit: ["1","2"] is not valid; use an integer of at least 0'],
  ["a?all=yes", "", {}, 'query parameter all: "yes" is not valid; use true or false'],
  ["a", "", { "X-Key": "k" }, 'header x-key: "k" is not valid; use a string of at least 2 characters'],
  ["a", "{", {}, "the request body is not JSON"],
  ["a", "null", {}, "the request body: null is not valid; use an object"],
  ["a", '{"sise": 1}', {}, "sise: unknown field; the fields are size"],
])("rejects the request %s %s %j", async (path, body, headers, message) => {
  expect(await post(echo, path, body, headers)).toMatchObject({ code: 400, message });
});

test("a route without a schema cannot be added", () => {
  expect(() => serve().get("/secret", () => "")).toThrow("GET /secret has no schema; add it with addRoute");
});

const returning = (operationId: string, field: string): Route => ({
  method: "GET",
  url: `/${field}/:name/*`,
  operationId,
  summary: "Returns a thing",
  responses: { 200: { description: "A thing.", schema: Model("Thing", "A thing.", { [field]: Text("A field.") }) } },
});
const documentOf = async (...routes: readonly Route[]) => (await serve(...routes).inject("/openapi.json")).json();

test("the document has the parameters of each route, and a component for each model", async () => {
  const { paths, components } = await documentOf(echo, returning("get", "a"));
  expect(paths["/things/{name}"].post.parameters).toMatchObject([
    { in: "path", name: "name", required: true, schema: { maxLength: 3 } },
    { in: "query", name: "limit", required: false, description: "A limit." },
    { in: "query", name: "all" },
    { in: "query", name: "tag" },
    { in: "header", name: "x-key" },
  ]);
  const { responses } = paths["/a/{name}/{path}"].get;
  expect(responses[200].content["application/json"].schema.$ref).toBe("#/components/schemas/Thing");
  expect(components.schemas.Thing.required).toEqual(["a"]);
});

test.each([
  ["get", "two routes have the operation ID get"],
  ["other", "two different schemas have the title Thing"],
])("an ambiguous name is an error (%s)", async (id, message) => {
  expect(await documentOf(returning("get", "a"), returning(id, "b"))).toMatchObject({ message });
});
