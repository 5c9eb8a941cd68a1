import type { RunEndpoint } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { newSession, type SessionEvent } from "#machines/session/machine.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { AgentFixture } from "#test/integration/support/agent-fixture.ts";
import { artifact } from "../samples/samples.ts";
import { arranged, type Fixture, noAction } from "./arranged.ts";
import { Gates } from "./gates.ts";
import { namespace } from "./pool.ts";
import { beginCommand, deleteSavingPod } from "./session-client.ts";
import { until } from "./until.ts";

const name = "subject";
const message = "text for people";

/** One agent with one session, whose commands wait at a gate. */
class SessionFixture implements Fixture {
  readonly agentFixture = new AgentFixture();
  readonly gates = new Gates();
  readonly endpoint = Promise.withResolvers<RunEndpoint>();

  constructor() {
    this.agentFixture.hold = (point) => this.gates.pass(point);
    this.agentFixture.serviceEndpoint = this.endpoint.promise;
  }

  async start(): Promise<void> {
    this.gates.close("executor.execute");
    this.agentFixture.start();
    await this.until(() => this.agentFixture.agent?.ready === true);
    await this.agentFixture.createRun(name, { mode: { session: { idleTimeoutSeconds: 60 } } });
    await this.agentFixture.assign(name);
    await this.until(async () => (await this.agentFixture.status(name)).phase === "Running");
  }

  /** Requests a graceful end while a command is in progress. */
  async drain(): Promise<void> {
    const { metadata } = await this.agentFixture.run(name);
    const service = beginCommand(this.agentFixture, metadata.uid);
    await this.until(() => service.busy > 0);
    const termination = { mode: "Drain", message };
    await this.agentFixture.client.of(runs).patch({ name, namespace }, { spec: { termination } });
  }

  until(holds: () => boolean | Promise<boolean>, ms?: number): Promise<void> {
    return until(this.agentFixture.clock, holds, ms);
  }

  async state(): Promise<undefined> {}

  stop(): void {
    this.agentFixture.crash();
    this.agentFixture.api.close();
  }
}

const events: Readonly<Record<string, readonly SessionEvent[]>> = {
  Opening: [{ type: "ANNOUNCED" }],
  Open: [{ type: "DRAIN", message }, { type: "EXPIRE", message }, { type: "PAUSE" }, { type: "MOVE" }],
  Saving: [{ type: "SAVED", snapshot: artifact("files.tar", "snapshot-1") }, { type: "SAVE_FAILED" }],
  Moving: [{ type: "SAVED", snapshot: artifact("files.tar", "snapshot-1") }, { type: "SAVE_FAILED" }],
  Draining: [{ type: "FINISHED" }],
};

export const sessionArrangements = arranged<SessionFixture, SessionEvent>({
  scenarios: [
    {
      name: "a session with an idle timeout",
      start: newSession(),
      events: ({ value }) => events[String(value)] ?? [],
      async build() {
        const fixture = new SessionFixture();
        await fixture.start();
        return fixture;
      },
    },
  ],
  arrange: {
    ANNOUNCED: (fixture) => fixture.endpoint.resolve({ protocol: "HTTP", url: "unix:/services" }),
    DRAIN: (fixture) => fixture.drain(),
    async PAUSE({ gates, agentFixture }) {
      gates.close("store.put");
      await agentFixture.client.of(runs).patch({ name, namespace }, { spec: { paused: true } });
    },
    async MOVE({ gates, agentFixture }) {
      gates.close("store.put");
      await deleteSavingPod(agentFixture);
    },
    SAVED: (fixture) => fixture.gates.open("store.put"),
    async SAVE_FAILED(fixture) {
      await fixture.until(() => fixture.gates.waiting("store.put") > 0);
      fixture.gates.fail("store.put", new ArtifactInvalidError(message));
    },
    // The session receives no requests.
    EXPIRE: noAction,
    FINISHED: (fixture) => fixture.gates.open("executor.execute"),
  },
});
