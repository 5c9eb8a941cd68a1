import { encodeMessage } from "#api/session-api.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import type { AgentWorld } from "#test/integration/support/agent-world.ts";

/** A client sends a command to the session of a Run, and leaves. */
export function beginCommand({ agent }: AgentWorld, runUid: string): Service {
  const service = agent?.service(runUid);
  if (service === undefined) throw new Error("there is no session");
  const sent = encodeMessage({ type: "send", id: "command", operation: { command: { argv: ["work"] } } });
  void service.connect({
    protocol: "",
    send: async () => {},
    async *messages() {
      yield sent;
    },
    close() {},
  });
  return service;
}
