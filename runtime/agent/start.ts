/** Starts the agent. */
import { openEarly } from "#process/early-port.ts";
import type { AgentAddOn } from "./add-on.ts";

/**
 * Opens the port for probes before it loads the agent. The kubelet probes a new Pod right away, and if that connection
 * is refused, the next probe comes up to a second later.
 */
export async function start(args: readonly string[], loadAddOns: () => Promise<readonly AgentAddOn[]>): Promise<void> {
  const port = args.map((arg) => /^--port=(\d+)$/.exec(arg)?.[1]).findLast(Boolean);
  // The agent reports a port that is invalid or in use.
  const early = port === undefined ? undefined : await openEarly(Number(port)).catch(() => undefined);
  await (await import("./main.ts")).main(args, await loadAddOns(), early);
}
