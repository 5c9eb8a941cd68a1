import { type ErrorResponse, intentHeader, tokenExpiredReason } from "#console/protocol.ts";

/** The console server or the cluster rejected a request. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly response: ErrorResponse;

  constructor(response: ErrorResponse) {
    super(response.message ?? `the request failed with status ${response.code}`);
    this.response = response;
  }
}

type Method = "GET" | "POST" | "DELETE";

let checkLogin = async (): Promise<void> => {};

/** Sets the function that refreshes or ends the login after a 401. */
export function onUnauthorized(handler: () => Promise<void>): void {
  checkLogin = handler;
}

/** Sends a request to the console's server, and retries it once after a 401 if that is safe. @throws ApiError */
export async function apiRequest<T>(method: Method, path: string, body?: unknown): Promise<T> {
  try {
    return await send<T>(method, path, body);
  } catch (error) {
    if (!(error instanceof ApiError) || error.response.code !== 401) throw error;

    await checkLogin();
    if (method !== "GET" && error.response.reason !== tokenExpiredReason) throw error;
    return send<T>(method, path, body);
  }
}

/** Sends one request. @throws ApiError */
export async function send<T>(method: Method, path: string, body?: unknown): Promise<T> {
  const unreachable = (cause: unknown) => Promise.reject(new Error(whyUnreachable(method), { cause }));
  const response = await fetch(path, {
    method,
    headers: { [intentHeader]: "1", ...(body !== undefined && { "content-type": "application/json" }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  }).catch(unreachable);
  const text = await response.text().catch(unreachable);
  if (response.ok)
    return (response.headers.get("content-type")?.startsWith("application/json") ? JSON.parse(text) : text) as T;
  throw new ApiError(parseErrorResponse(text, response.status));
}

/** Browsers report only "Failed to fetch" or "Load failed". A request can have taken effect without a response. */
const whyUnreachable = (method: Method): string =>
  method === "GET"
    ? "the console did not respond; check your connection, and that the console is running"
    : "the console did not respond; check your connection, and whether the request took effect before you repeat it";

/** Whether the same request can succeed later. */
export const isTemporary = (error: unknown): boolean =>
  !(error instanceof ApiError) || error.response.code === 429 || error.response.code >= 500;

/** Returns why a request's inputs were rejected, by the name of the input. */
export function inputErrors(error: unknown): ReadonlyMap<string, string> {
  const causes = error instanceof ApiError ? (error.response.details?.causes ?? []) : [];
  return new Map(
    causes.flatMap(({ field = "", message = "" }) => {
      const name = /^inputs[.[](.+?)\]?$/.exec(field)?.[1];
      return name === undefined ? [] : [[name, message] as const];
    }),
  );
}

function parseErrorResponse(text: string, code: number): ErrorResponse {
  try {
    return JSON.parse(text) as ErrorResponse;
  } catch {
    const message = `the console or a proxy in front of it returned status ${code}; try again in a moment`;
    return { apiVersion: "v1", kind: "Status", metadata: {}, status: "Failure", code, message };
  }
}

/** Builds `/api/KIND/part/part`, with each part encoded. */
export const pathTo = (kind: string, ...parts: readonly string[]) =>
  ["/api", kind, ...parts.map(encodeURIComponent)].join("/");
