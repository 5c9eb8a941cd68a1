/**
 * The protocol for reaching a server inside a session. Shared by the agent, the gateway and the clients.
 *
 * Each TCP connection is one WebSocket on the session's route, so it needs the same permission as any other use of the
 * session. The client sends a `PortRequest`, and the agent sends a `PortResponse`. After that, each message contains
 * bytes of the stream, and an empty message ends one direction.
 */

/** WebSocket subprotocol. */
export const portProtocol = "v1.ports.sessions.kruntimes.io";

export const maxPort = 65_535;

/** The query parameter that carries the token of a port URL. */
export const portTokenParameter = "kruntimes-token";

/** How long a port URL is valid, in seconds. */
export const defaultPortUrlSeconds = 3600;
export const maxPortUrlSeconds = 86_400;

/** The message for a port that kruntimes itself listens on. */
export const reservedPortMessage = (port: number): string =>
  `port ${port} is reserved for kruntimes; run your server on another port`;
