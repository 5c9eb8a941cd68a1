import { encodeMessage } from "#api/sessions/api.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import type { AgentFixture } from "#test/integration/support/agent-fixture.ts";

/** Sends a command to a Run's session from a client that then disconnects. */
export function beginCommand({ agent }: AgentFixture, runUid: string): Service {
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
