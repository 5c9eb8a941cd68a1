import type { FastifyInstance, FastifyReply } from "fastify";
import { runs } from "#api/resources.ts";
import { Closed, Text } from "#api/schema/contract.ts";
import { SessionResult } from "#api/sessions/messages.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { cancelRun } from "#sdk/runs/runs.ts";
import { CancelRequest, FilesRequest, RunPermissions, TestCall, TestCallResult } from "../schemas.ts";
import { type ArtifactDeps, attachment } from "./artifact-stream.ts";
import type { CallerOf } from "./authentication.ts";
import { isCallerAllowed } from "./permissions.ts";
import { listFiles, sessionPermission } from "./session-access.ts";
import { streamSessionFile } from "./session-download.ts";
import { testCall } from "./test-call.ts";

/**
 * Adds the routes that cancel a Run, read the files of a session, and call a function. Listing files is a POST, because
 * it resets the session's idle timeout. A download does too, but only a GET lets the browser stream it to a file.
 */
export function addRunRoutes(app: FastifyInstance, callerOf: CallerOf, { clock, random, limits }: ArtifactDeps): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/rights/:namespace/runs/:name",
      operationId: "getRunPermissions",
      summary: "Returns what the user may do with a Run",
      responses: { 200: { description: "The permissions.", schema: RunPermissions } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const run = { group: runs.group, resource: runs.plural, ...request.params };
      const [cancel, connect, call] = await Promise.all([
        isCallerAllowed(client, { ...run, verb: "patch" }),
        isCallerAllowed(client, sessionPermission("get", request.params)),
        isCallerAllowed(client, { ...run, verb: "call" }),
      ]);
      return { cancel, connect, call };
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/cancel/:namespace/:name",
      operationId: "cancelRun",
      summary: "Cancels a Run",
      body: CancelRequest,
      responses: { 204: { description: "The cancellation was requested." } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      await cancelRun(name, request.body.message || undefined, { client, namespace });
      return reply.code(204).send();
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/files/:namespace/:name",
      operationId: "listFiles",
      summary: "Lists a directory of a session",
      body: FilesRequest,
      responses: { 200: { description: "One page of the directory.", schema: SessionResult } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      const { path, after } = request.body;
      const page = { path: path || ".", ...(after && { after }) };
      return listFiles(request.params, page, { client, clock, random, signal: whenClosed(reply) });
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/files/:namespace/:name",
      operationId: "downloadFile",
      summary: "Downloads a file of a session",
      query: Closed({ path: Text("The path of the file.") }),
      responses: { 200: { description: "The contents of the file.", mediaType: "application/octet-stream" } },
    },
    async (request, reply) => {
      const caller = await callerOf(request);
      limits.hold("stream", caller, reply.raw);
      const { path } = request.query;
      const body = await streamSessionFile(request.params, path, { caller, clock, random, signal: whenClosed(reply) });
      return reply
        .header("content-disposition", attachment(path.slice(path.lastIndexOf("/") + 1)))
        .header("x-accel-buffering", "no")
        .type("application/octet-stream")
        .send(body);
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/calls/:namespace/:name",
      operationId: "callFunction",
      summary: "Calls a function, and returns its response as data",
      body: TestCall,
      responses: { 200: { description: "The outcome of the call.", schema: TestCallResult } },
    },
    async (request, reply) => {
      const caller = await callerOf(request);
      const call = { body: request.body.body ?? "", contentType: request.body.contentType || "application/json" };
      return testCall(request.params, call, { caller, clock, signal: whenClosed(reply) });
    },
  );
}

/** Returns a signal that is aborted when the page stops waiting for the response. */
function whenClosed({ raw }: FastifyReply): AbortSignal {
  const closed = new AbortController();
  const abort = () => closed.abort(new StatusError(failure(400, "BadRequest", "the client closed the connection")));
  if (raw.closed) abort();
  else raw.once("close", abort);
  return closed.signal;
}
