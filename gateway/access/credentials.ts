import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { offeredProtocols } from "#agent-link/session-relay.ts";
import type { Requester } from "#kube/requester.ts";
import { failure, StatusError } from "#kube/transport.ts";

/** A browser cannot give a WebSocket a header, so it offers its token as a subprotocol, as it does to Kubernetes. */
const tokenProtocol = "base64url.bearer.authorization.k8s.io.";

/** Returns the `Authorization` value, however it was sent. @throws StatusError 400 if the request uses impersonation */
export function authorizationOf({ headers }: IncomingMessage): string | undefined {
  if (headers["impersonate-user"] !== undefined) {
    throw new StatusError(
      failure(400, "BadRequest", "the gateway does not support impersonation; send a token of the target user instead"),
    );
  }
  if (headers.authorization !== undefined) return headers.authorization;
  const offered = offeredProtocols(headers).find((one) => one.startsWith(tokenProtocol));
  return offered && `Bearer ${Buffer.from(offered.slice(tokenProtocol.length), "base64url")}`;
}

/** An authorization that is still to be reviewed, or the user of a verified certificate: its common name, with its organisations as groups. */
export function credentialsOf(request: IncomingMessage): string | Requester | undefined {
  const authorization = authorizationOf(request);
  const socket = request.socket as TLSSocket;
  if (authorization !== undefined || !socket.authorized) return authorization;
  // A browser shows its certificate also for the pages of strangers.
  if (request.headers.origin !== undefined || request.headers["sec-fetch-site"] !== undefined) return undefined;
  const { subject, valid_to: validTo } = socket.getPeerCertificate();
  // A connection may outlast its certificate.
  if (typeof subject?.CN !== "string" || Date.parse(validTo) < Date.now()) return undefined;
  return { username: subject.CN, groups: [subject.O ?? [], "system:authenticated"].flat() };
}
