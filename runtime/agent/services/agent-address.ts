/** An address on which the agent serves: a port (by default on the Pod's 127.0.0.1) or a Unix socket. */
export type AgentAddress = { readonly port: number; readonly host?: string } | { readonly socket: string };

/** Port 0 selects a free port. */
const isPort = (text: string) => /^\d{1,5}$/.test(text) && Number(text) <= 65_535;

/**
 * Reads `--service-port` and `--service-socket`.
 * @returns undefined when it is not served
 */
export function agentAddress(port: string | undefined, socket: string | undefined) {
  if (socket !== undefined) return { socket };
  if (port === undefined) return undefined;
  if (!isPort(port)) throw new Error(`kruntimes agent: --service-port=${port} is not a valid port`);
  return { port: Number(port) };
}
