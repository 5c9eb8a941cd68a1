import type { ApiStatus, WatchEvent } from "#api/meta.ts";
import { diskFull, methodNotAllowed, noSuchResource } from "#apiserver/errors.ts";
import { type Extension, type Extensions, extensionAt } from "#apiserver/extensions.ts";
import type { ApiServer, Kind, StoredObject, UserInfo } from "#apiserver/index.ts";
import { createOpenApi } from "#apiserver/openapi/documents.ts";
import type { Models } from "#apiserver/openapi/models.ts";
import { parseRoute, type Route } from "#apiserver/routes.ts";
import { type ApiRequest, failure, StatusError, TransportError } from "#kube/transport.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { negotiateFormat } from "./accept.ts";
import { readBody } from "./body.ts";
import { documentRoutes, isPublic } from "./documents.ts";
import { checkFields } from "./field-check.ts";
import { gather } from "./gather.ts";
import { rejectImpersonation } from "./impersonation.ts";
import { type HttpHandler, type HttpRequest, type HttpResponse, jsonResponse, statusResponse } from "./message.ts";
import { representation } from "./representation.ts";

/** Handles `GET .../pods/NAME/log`. */
export type PodLogRoute = (
  pod: StoredObject,
  query: Readonly<Record<string, string>>,
  signal: AbortSignal,
) => Promise<HttpResponse>;

/** The options of the API's HTTP server. */
export interface FrontOptions {
  readonly api: ApiServer;
  readonly clock: Clock;
  /** The models of the built-in kinds, for OpenAPI and field validation. */
  readonly models: Models;
  /** Returns whether the caller may make any request at all. */
  readonly authorized: (authorization: string | undefined) => boolean;
  /** The user that every request is made as. */
  readonly user: UserInfo;
  readonly podLog?: PodLogRoute;
  /** The APIs served alongside the API server, keyed by path prefix. */
  readonly extensions?: Extensions;
}

/**
 * Creates the HTTP layer of the API server, which handles media types, tables, discovery and status codes. It converts
 * every failure to a Status.
 *
 * @returns a handler that only rejects with TransportError, when the connection must be closed without a response
 */
export function createFront(options: FrontOptions): HttpHandler {
  const { api, clock, models, extensions = {} } = options;
  const documents = documentRoutes(
    api.registry.all(),
    createOpenApi(api.registry.all(), models, extensions),
    extensions,
  );

  return async (request) => {
    try {
      return await respond(request);
    } catch (error) {
      if (error instanceof TransportError) throw error;
      if (error instanceof StatusError) return statusResponse(error.status, error.retryAfterMs);
      return statusResponse(internal(error));
    }
  };

  async function respond(request: HttpRequest): Promise<HttpResponse> {
    if (!isPublic(request.path) && !options.authorized(request.headers.authorization)) {
      throw new StatusError(failure(401, "Unauthorized", "Unauthorized"));
    }

    rejectImpersonation(request);
    const extension = extensionAt(extensions, request.path);
    if (extension !== undefined) return serveExtension(extension, request);

    const route = parseRoute(request.path);
    if (route === undefined) return document(request);

    const kind = api.registry.byPlural(route.group, route.version, route.plural);
    if (kind?.resource === "pods" && route.subresource === "log") return podLog(request, route);
    return resource(request, kind);
  }

  async function document(request: HttpRequest): Promise<HttpResponse> {
    if (request.method !== "GET" && request.method !== "HEAD") throw methodNotAllowed();
    return documents(request);
  }

  async function serveExtension(extension: Extension, request: HttpRequest): Promise<HttpResponse> {
    const { path, query, signal } = request;
    const { body, contentType } = await readRequest(request, undefined);
    const apiRequest = {
      method: verbMethod(request.method),
      path,
      query,
      signal,
      contentType,
      accept: request.headers.accept ?? "*/*",
    };
    if (isTrue(query.follow)) {
      const batches = await extension.lines(apiRequest);
      const headers = { "content-type": "application/x-ndjson" };
      return { code: 200, headers, body: gather(lines(batches, (batch) => `${batch.join("\n")}\n`)) };
    }

    const response = await extension.handle({ ...apiRequest, ...(body === undefined ? {} : { body }) });
    const warning = extension.warningFor?.(apiRequest, response);
    const plain = jsonResponse(200, response);
    return warning ? { ...plain, headers: { ...plain.headers, warning: [`299 - ${quoted(warning)}`] } } : plain;
  }

  async function resource(request: HttpRequest, kind: Kind | undefined): Promise<HttpResponse> {
    // No response can be sent before the pending changes are stored, so the request would hang.
    if (api.isStalled()) throw diskFull();

    const { path, query, signal } = request;
    const form = representation(negotiateFormat(request.headers.accept), kind, query, () => clock.now());
    const base = { method: verbMethod(request.method), path, query, signal };
    if (request.method === "GET" && isTrue(query.watch)) {
      const events = (await api.as(options.user).watch(base)) as AsyncIterable<WatchEvent<StoredObject>>;
      return { code: 200, headers: { "content-type": "application/json" }, body: settledLines(events, form.line) };
    }

    const { body, contentType, warnings } = await readRequest(request, kind);
    const apiRequest: ApiRequest = { ...base, contentType, ...(body === undefined ? {} : { body }) };
    const done = await api.execute(apiRequest, options.user);
    await api.settled();
    const texts = [...warnings, ...done.warnings].map((text) => `299 - ${quoted(text)}`);
    return {
      code: done.code,
      headers: { "content-type": form.contentType, ...(texts.length === 0 ? {} : { warning: texts }) },
      body: form.text(done.body),
    };
  }

  async function readRequest(request: HttpRequest, kind: Kind | undefined) {
    const { method, headers, query } = request;
    const contentType = (headers["content-type"] ?? "application/json").split(";")[0]?.trim().toLowerCase() ?? "";
    const read = await readBody(method, request.body, contentType);
    if (kind === undefined || method === "GET" || method === "DELETE" || hasOwnBody(request.path)) {
      return { body: read.value, contentType, warnings: [] };
    }

    return { contentType, ...checkFields(models, kind, method, read, query.fieldValidation) };
  }

  /** An event that another process has seen must survive a crash of this process. */
  async function* settledLines<T>(events: AsyncIterable<T>, line: (event: T) => string): AsyncIterable<string> {
    for await (const event of events) {
      await api.settled();
      yield line(event);
    }
  }

  async function podLog(request: HttpRequest, { namespace = "", name = "" }: Route): Promise<HttpResponse> {
    if (request.method !== "GET") throw methodNotAllowed();
    if (options.podLog === undefined) throw noSuchResource("this server does not store Pod logs");

    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}`;
    const pod = await api.execute({ method: "GET", path }, options.user);
    return options.podLog(pod.body as StoredObject, request.query, request.signal);
  }
}

/** The bodies of these subresources have different kinds. */
const hasOwnBody = (path: string): boolean => /\/(scale|binding|eviction)$/.test(path);

const isTrue = (text: string | undefined): boolean => text === "true" || text === "1";

function verbMethod(method: string): ApiRequest["method"] {
  switch (method) {
    case "GET":
    case "POST":
    case "PUT":
    case "PATCH":
    case "DELETE":
      return method;
    default:
      throw methodNotAllowed();
  }
}

/** Formats a warning as an HTTP quoted string. */
const quoted = (text: string): string => `"${text.replace(/[\\"]/g, "\\$&").replace(/[^\x20-\x7e]/g, "?")}"`;

async function* lines<T>(events: AsyncIterable<T>, line: (event: T) => string): AsyncIterable<string> {
  for await (const event of events) yield line(event);
}

const internal = (error: unknown): ApiStatus =>
  failure(500, "InternalError", `Internal error occurred: ${errorMessage(error)}`);
