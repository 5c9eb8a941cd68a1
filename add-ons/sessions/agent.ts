import type { AgentAddOn } from "#runtime/agent/add-on.ts";
import { PortTunnels } from "./agent/port-tunnels.ts";
import { sessionMode } from "./agent/session-mode.ts";
import { linkSessionRoot } from "./agent/stable-root.ts";

export default {
  createMode(context, attempt) {
    const mode = attempt.run.spec.mode?.session;
    return mode && sessionMode(context, attempt, mode);
  },
  volumeRoot: ({ sessionLinks }, volume, run, logger) =>
    sessionLinks && linkSessionRoot(sessionLinks, volume, run, logger),
  createTunnels: (reservedPorts) => new PortTunnels(reservedPorts),
} satisfies AgentAddOn;
