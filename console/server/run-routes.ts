import type { FastifyInstance, FastifyReply } from "fastify";
import { runs } from "#api/resources.ts";
import type { SessionResult } from "#api/session-api.ts";
import type { Clock, Random } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { cancelRun } from "#sdk/runs/runs.ts";
import type { RunPermissions } from "../protocol.ts";
import type { CallerOf } from "./authentication.ts";
import { mayCaller } from "./permissions.ts";
import { listFiles, sessionPermission } from "./session-access.ts";
import { testCall } from "./test-call.ts";

interface Named {
  Params: { readonly namespace: string; readonly name: string };
}

/**
 * Adds the routes that cancel a Run, list the files of a session, and call a function. Listing files is a POST, because it
 * connects to the session and resets its idle timeout.
 */
export function addRunRoutes(
  app: FastifyInstance,
  callerOf: CallerOf,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): void {
  app.get<Named>("/api/rights/:namespace/runs/:name", async (request): Promise<RunPermissions> => {
    const { client } = await callerOf(request);
    const run = { group: runs.group, resource: runs.plural, ...request.params };
    const [cancel, connect, call] = await Promise.all([
      mayCaller(client, { ...run, verb: "patch" }),
      mayCaller(client, sessionPermission("get", request.params)),
      mayCaller(client, { ...run, verb: "call" }),
    ]);
    return { cancel, connect, call };
  });

  app.post<Named>("/api/cancel/:namespace/:name", async (request, reply) => {
    const { client } = await callerOf(request);
    const { namespace, name } = request.params;
    await cancelRun(name, stringField(request.body, "message", 1024) || undefined, { client, namespace });
    return reply.code(204).send();
  });

  app.post<Named>("/api/files/:namespace/:name", async (request, reply): Promise<SessionResult> => {
    const { client } = await callerOf(request);
    const path = stringField(request.body, "path", 4096) || ".";
    const after = stringField(request.body, "after", 4096);
    const page = { path, ...(after !== "" && { after }) };
    return listFiles(request.params, page, { client, clock, random, signal: whenClosed(reply) });
  });

  app.post<Named>("/api/calls/:namespace/:name", async (request, reply) => {
    const caller = await callerOf(request);
    const body = stringField(request.body, "body", Number.POSITIVE_INFINITY);
    const contentType = stringField(request.body, "contentType", 256) || "application/json";
    if (/[^ -~]/.test(contentType)) throw badRequest("contentType must contain only printable ASCII characters");
    return testCall(request.params, { body, contentType }, { caller, clock, signal: whenClosed(reply) });
  });
}

/** Returns a field of a request body, or an empty string if the field is absent. */
function stringField(body: unknown, field: string, maxLength: number): string {
  const value = (body as Readonly<Record<string, unknown>> | null | undefined)?.[field] ?? "";
  if (typeof value !== "string") throw badRequest(`${field} must be a string`);
  if (value.length > maxLength) throw badRequest(`${field} must have at most ${maxLength} characters`);
  return value;
}

/** Returns a signal that is aborted when the page stops waiting for the response. */
function whenClosed({ raw }: FastifyReply): AbortSignal {
  const closed = new AbortController();
  const abort = () => closed.abort(badRequest("the client closed the connection"));
  if (raw.closed) abort();
  else raw.once("close", abort);
  return closed.signal;
}

const badRequest = (message: string) => new StatusError(failure(400, "BadRequest", message));
