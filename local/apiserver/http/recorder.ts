import type { ApiHandler } from "#kube/in-process-transport.ts";
import { type ApiRequest, StatusError } from "#kube/transport.ts";
import { readBody } from "./body.ts";
import type { HttpHandler, HttpRequest, HttpResponse } from "./message.ts";

/** A request and its response, without the caller's identity. */
export interface Exchange {
  readonly request: {
    readonly method: string;
    readonly path: string;
    readonly query: Readonly<Record<string, string>>;
    readonly accept?: string;
    /** Set if the request has a body. Protobuf bodies are recorded as the equivalent JSON. */
    readonly contentType?: string;
    readonly body?: unknown;
  };
  readonly answer: {
    readonly code: number;
    readonly contentType?: string;
    readonly warnings?: readonly string[];
    /** Absent for a stream, whose contents follow from the other recorded requests. */
    readonly body?: unknown;
  };
}

/** Called for each exchange once its response is known. */
export type OnExchange = (exchange: Exchange) => void;

/** Wraps a handler so that a listener sees each exchange. */
export function recordHttp(handler: HttpHandler, onExchange: OnExchange): HttpHandler {
  return async (request) => {
    const response = await handler(request);
    onExchange({ request: await httpRequest(request), answer: httpResponse(response) });
    return response;
  };
}

/** Wraps an in-process API so that a listener sees each exchange. */
export function recordApi(api: ApiHandler, onExchange: OnExchange): ApiHandler {
  const recordExchange = (request: ApiRequest, response: Exchange["answer"]) =>
    onExchange({ request: apiRequest(request), answer: response });
  const failed = (request: ApiRequest, error: unknown): never => {
    if (error instanceof StatusError) recordExchange(request, { code: error.code, body: error.status });
    throw error;
  };

  return {
    async handle(request) {
      try {
        const body = await api.handle(request);
        recordExchange(request, { code: request.method === "POST" ? 201 : 200, body });
        return body;
      } catch (error) {
        return failed(request, error);
      }
    },
    async watch(request) {
      try {
        const events = await api.watch(request);
        recordExchange(request, { code: 200 });
        return events;
      } catch (error) {
        return failed(request, error);
      }
    },
  };
}

async function httpRequest({ method, path, query, headers, body }: HttpRequest): Promise<Exchange["request"]> {
  const contentType = headers["content-type"]?.split(";")[0]?.trim();
  return {
    method,
    path,
    query,
    ...(headers.accept === undefined ? {} : { accept: headers.accept }),
    ...(body.length === 0 ? {} : { contentType: contentType ?? "application/json" }),
    ...(body.length === 0 ? {} : { body: await bodyOf(method, body, contentType ?? "application/json") }),
  };
}

/** A body that cannot be parsed is recorded unchanged. */
async function bodyOf(method: string, body: Buffer, contentType: string): Promise<unknown> {
  try {
    return (await readBody(method, body, contentType)).value;
  } catch {
    return body.toString("utf8");
  }
}

function httpResponse({ code, headers, body }: HttpResponse): Exchange["answer"] {
  const { "content-type": contentType, warning } = headers;
  return {
    code,
    ...(typeof contentType === "string" ? { contentType } : {}),
    ...(Array.isArray(warning) ? { warnings: warning as string[] } : {}),
    ...(typeof body !== "string" ? {} : { body: contentType === "application/json" ? JSON.parse(body) : body }),
  };
}

function apiRequest({ method, path, query = {}, body, contentType, accept }: ApiRequest): Exchange["request"] {
  const parameters = Object.entries(query).filter((pair): pair is [string, string] => pair[1] !== undefined);
  return {
    method,
    path,
    query: Object.fromEntries(parameters),
    ...(accept === undefined ? {} : { accept }),
    ...(body === undefined ? {} : { contentType: contentType ?? "application/json", body }),
  };
}
