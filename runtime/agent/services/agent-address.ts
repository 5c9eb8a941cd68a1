/** Where the agent serves something: a port (default: of the Pod's own 127.0.0.1), or a unix socket. */
export type AgentAddress = { readonly port: number; readonly host?: string } | { readonly socket: string };

/** Port 0 takes a free one. */
const isPort = (text: string) => /^\d{1,5}$/.test(text) && Number(text) <= 65_535;

/**
 * Reads `--WHAT-port` and `--WHAT-socket`.
 * @returns undefined when it is not served
 */
export function agentAddress(what: string, port: string | undefined, socket: string | undefined) {
  if (socket !== undefined) return { socket };
  if (port === undefined) return undefined;
  if (!isPort(port)) throw new Error(`kruntimes agent: --${what}-port=${port} is not a valid port`);
  return { port: Number(port) };
}
