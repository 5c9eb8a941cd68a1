import { Type } from "@sinclair/typebox";
import { type Infer, Model, Text } from "../schema/contract.ts";
import { defaultPortUrlSeconds, maxPortUrlSeconds } from "../sessions/port-protocol.ts";

export const PortUrlQuery = Type.Object({
  expiresInSeconds: Type.Optional(
    Type.Integer({
      description: "How long the URL is valid.",
      minimum: 1,
      maximum: maxPortUrlSeconds,
      default: defaultPortUrlSeconds,
    }),
  ),
});

export const PortUrl = Model("PortUrl", "The address at which the gateway serves one port of a session.", {
  url: Text("The URL with its token. Anyone who has this URL can reach the port."),
  origin: Text("The URL without a path or a token."),
  token: Text("The token, which a program can send as a bearer token."),
  expiresAt: Text("When the token expires, in RFC 3339 format."),
});
/** The address at which the gateway serves one port of a session. */
export type PortUrl = Infer<typeof PortUrl>;
