import { request } from "node:http";
import type { Duplex } from "node:stream";
import { TransportError } from "#kube/transport.ts";

export interface HttpResponse {
  readonly code: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: AsyncIterable<Buffer>;
}

/** Sends one GET request over an existing connection, which closes afterwards. */
export function getOver(
  connection: Duplex,
  path: string,
  headers: Readonly<Record<string, string>>,
  signal?: AbortSignal,
): Promise<HttpResponse> {
  return requestOver(connection, { method: "GET", path, headers, signal });
}

/** Like {@link getOver}, for a POST request with a JSON body. */
export function postOver(connection: Duplex, path: string, json: string): Promise<HttpResponse> {
  return requestOver(connection, { method: "POST", path, headers: { "content-type": "application/json" }, body: json });
}

interface HttpRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal | undefined;
}

function requestOver(connection: Duplex, { method, path, headers, body, signal }: HttpRequest): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const outgoing = request({
      createConnection: () => connection,
      method,
      path,
      headers: { host: "localhost", connection: "close", ...headers },
      ...(signal && { signal }),
    });
    outgoing.on("response", (incoming) => {
      resolve({ code: incoming.statusCode ?? 0, headers: incoming.headers, body: incoming });
    });
    outgoing.on("error", (error) => {
      connection.destroy();
      reject(new TransportError(`${method} ${path}: ${error.message}`, { cause: error }));
    });
    outgoing.end(body);
  });
}
