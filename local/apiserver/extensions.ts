import type { ApiHandler } from "#kube/in-process-transport.ts";
import type { ApiRequest } from "#kube/transport.ts";

export interface Extension extends ApiHandler {
  /** Streams single-line JSON documents over HTTP, in batches. */
  lines(request: ApiRequest): Promise<AsyncIterable<readonly string[]>>;
  /** Builds the extension's OpenAPI v3 documents, by their keys in `/openapi/v3`. */
  readonly openApi?: Readonly<Record<string, () => object>>;
  /** Returns the text of the `Warning` header for a response. */
  warningFor?(request: ApiRequest, response: unknown): string | undefined;
}

/** APIs that are served alongside the API server, keyed by path prefix. They correspond to APIServices in a cluster. */
export type Extensions = Readonly<Record<string, Extension>>;

/** Returns the extension that serves a path, or undefined if the API server serves it. */
export function extensionAt(extensions: Extensions, path: string): Extension | undefined {
  return Object.entries(extensions).find(([root]) => path === root || path.startsWith(`${root}/`))?.[1];
}

/** The API server with its extensions. */
export function withExtensions(api: ApiHandler, extensions: Extensions): ApiHandler {
  const handlerOf = (path: string): ApiHandler => extensionAt(extensions, path) ?? api;
  return {
    handle: (request) => handlerOf(request.path).handle(request),
    watch: (request) => handlerOf(request.path).watch(request),
  };
}
