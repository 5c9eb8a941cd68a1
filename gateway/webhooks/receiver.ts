/** Accepts webhooks from senders that sign the body, and creates their runs with the receiver's permissions. */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { KubeDeps } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import {
  type HttpAnswer,
  type RawHttpRequest,
  type RetiringServer,
  type ServeOptions,
  serveHttp,
} from "#process/http-server.ts";
import { defaultLimits } from "#serving/limits.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { type DeliveryResult, deliver, statusCodeOf } from "./deliver.ts";
import { DeliveryRateLimiter } from "./rate-limiter.ts";

export interface ReceiverDeps extends Pick<KubeDeps, "client" | "clock" | "logger"> {
  /** Returns the secret of a Workflow, or undefined if the receiver may not start that Workflow. */
  secretOf(namespace: string, workflow: string): Promise<string | undefined>;
  /** Called with one of the {@link deliveryResults} for each request. */
  onResult?(result: string): void;
}

const failureResults: Readonly<Record<number, string>> = {
  400: "BadRequest",
  401: "Unauthorized",
  403: "Forbidden",
  404: "NotFound",
  413: "RequestEntityTooLarge",
  422: "Invalid",
  429: "TooManyRequests",
  503: "ServiceUnavailable",
};
const failureResult = (status: number): string => failureResults[status] ?? "InternalError";

export const deliveryResults = ["Started", "Duplicate", "Skipped", ...Object.values(failureResults), "InternalError"];

const pathPattern = /^\/v1\/namespaces\/([a-z0-9-]{1,63})\/workflows\/([a-z0-9][a-z0-9.-]{0,252})\/webhook\/?$/;

/** One captured delivery is enough to guess a short secret offline. */
const minSecretLength = 16;

export function serveReceiver(
  deps: ReceiverDeps,
  address: Pick<ServeOptions, "port" | "host" | "tls">,
): Promise<RetiringServer> {
  return serveHttp({
    ...address,
    logger: deps.logger,
    routes: { "GET /healthz": () => ({ status: 200, body: "ok\n" }) },
    fallback: createReceiver(deps),
    onFailure: (status) => deps.onResult?.(failureResult(status)),
    maxBodyBytes: defaultLimits.bodyBytes,
    // The part for small bodies is enough for all connections, so unsigned uploads that never finish cannot use it up.
    bodyBudgetBytes: 64 * defaultLimits.bodyBytes,
  });
}

export function createReceiver(deps: ReceiverDeps): (request: RawHttpRequest) => Promise<HttpAnswer> {
  const { client, clock, logger } = deps;
  const limiter = new DeliveryRateLimiter(clock);
  const recentSignatures = new BoundedMap<string, true>(10_000);

  async function receive({ method, path, headers, body }: RawHttpRequest): Promise<DeliveryResult> {
    const [, namespace, workflow] = pathPattern.exec(path) ?? [];
    if (method !== "POST" || namespace === undefined || workflow === undefined)
      throw notFound("no route matches; use POST /v1/namespaces/NAMESPACE/workflows/NAME/webhook");
    const secret = (await deps.secretOf(namespace, workflow))?.trim();
    if (secret === undefined) {
      const advice =
        "add its key to the Secret (webhook-secrets by default), and on Kubernetes list it in the Helm value receiver.namespaces";
      throw notFound(`the receiver is not set up for Workflow ${namespace}/${workflow}; ${advice}`);
    }
    if (secret.length < minSecretLength) {
      const message = `the receiver's Secret needs the key "${workflow}" with at least ${minSecretLength} characters`;
      throw new StatusError(failure(503, "ServiceUnavailable", message));
    }
    const signature = String(headers["x-hub-signature-256"]).toLowerCase();
    verifySignature(body, signature, secret);
    // Neither unsigned nor replayed requests may use up the rate for new events.
    limiter.take(`${namespace}/${workflow}/${recentSignatures.has(signature) ? "repeated" : "new"}`);
    recentSignatures.set(signature, true);
    try {
      return await deliver({ namespace, workflow, authentication: "signature", headers, body }, client, clock);
    } catch (error) {
      logger.warn("a signed delivery failed", { namespace, workflow, error });
      throw error;
    }
  }

  return async (request) => {
    const type = "application/json";
    try {
      const result = await receive(request);
      deps.onResult?.(result.result);
      return { status: statusCodeOf(result), type, body: JSON.stringify(result) };
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      deps.onResult?.(failureResult(error.code));
      const retryAfter = error.retryAfterSeconds;
      return { status: error.code, type, body: JSON.stringify(error.status), ...(retryAfter && { retryAfter }) };
    }
  };
}

const notFound = (message: string) => new StatusError(failure(404, "NotFound", message));

/** @throws StatusError 401 */
function verifySignature(body: Buffer, header: string, secret: string): void {
  const [, digest] = /^sha256=([0-9a-f]{64})$/.exec(header) ?? [];
  if (digest && timingSafeEqual(Buffer.from(digest, "hex"), createHmac("sha256", secret).update(body).digest())) return;
  const message = digest
    ? "the signature does not match the body; give the sender and the receiver the same secret"
    : "the request has no valid X-Hub-Signature-256 header; configure a secret in the sender, which must send sha256=HEX";
  throw new StatusError(failure(401, "Unauthorized", message));
}
