import type { AgentAddOn } from "#runtime/agent/add-on.ts";
import { PortTunnels } from "#runtime/agent/ports/port-tunnels.ts";
import { sessionMode } from "#runtime/agent/sessions/session-mode.ts";
import { linkSessionRoot } from "#runtime/agent/sessions/stable-root.ts";

export default {
  createMode(context, attempt) {
    const mode = attempt.run.spec.mode?.session;
    return mode && sessionMode(context, attempt, mode);
  },
  volumeRoot: ({ sessionLinks }, volume, run, logger) =>
    sessionLinks && linkSessionRoot(sessionLinks, volume, run, logger),
  createTunnels: (reservedPorts) => new PortTunnels(reservedPorts),
} satisfies AgentAddOn;
