import type { RunEndpoint } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { newSession, type SessionEvent } from "#machines/session/machine.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { AgentWorld } from "#test/integration/support/agent-world.ts";
import { artifact } from "../samples/samples.ts";
import { arranged, noAction, type Stage } from "./arranged.ts";
import { Gates } from "./gates.ts";
import { namespace } from "./pool.ts";
import { beginCommand } from "./session-client.ts";
import { until } from "./until.ts";

const name = "subject";
const message = "text for people";

/** One agent with one session, whose commands wait at a gate. */
class SessionStage implements Stage {
  readonly world = new AgentWorld();
  readonly gates = new Gates();
  readonly endpoint = Promise.withResolvers<RunEndpoint>();

  constructor() {
    this.world.hold = (point) => this.gates.pass(point);
    this.world.serviceEndpoint = this.endpoint.promise;
  }

  async start(): Promise<void> {
    this.gates.close("executor.execute");
    this.world.start();
    await this.until(() => this.world.agent?.ready === true);
    await this.world.createRun(name, { mode: { session: { idleTimeoutSeconds: 60 } } });
    await this.world.assign(name);
    await this.until(async () => (await this.world.status(name)).phase === "Running");
  }

  /** Requests a graceful end while a command is in progress. */
  async drain(): Promise<void> {
    const { metadata } = await this.world.run(name);
    const service = beginCommand(this.world, metadata.uid);
    await this.until(() => service.busy > 0);
    const termination = { mode: "Drain", message };
    await this.world.client.of(runs).patch({ name, namespace }, { spec: { termination } });
  }

  until(holds: () => boolean | Promise<boolean>, ms?: number): Promise<void> {
    return until(this.world.clock, holds, ms);
  }

  async state(): Promise<undefined> {}

  stop(): void {
    this.world.crash();
    this.world.api.close();
  }
}

const events: Readonly<Record<string, readonly SessionEvent[]>> = {
  Opening: [{ type: "ANNOUNCED" }],
  Open: [{ type: "DRAIN", message }, { type: "EXPIRE", message }, { type: "PAUSE" }],
  Saving: [{ type: "SAVED", snapshot: artifact("files.tar", "snapshot-1") }, { type: "SAVE_FAILED" }],
  Draining: [{ type: "FINISHED" }],
};

export const sessionArrangements = arranged<SessionStage, SessionEvent>({
  scenes: [
    {
      name: "a session with an idle timeout",
      start: newSession(),
      events: ({ value }) => events[String(value)] ?? [],
      async build() {
        const stage = new SessionStage();
        await stage.start();
        return stage;
      },
    },
  ],
  arrange: {
    ANNOUNCED: (stage) => stage.endpoint.resolve({ protocol: "HTTP", url: "unix:/services" }),
    DRAIN: (stage) => stage.drain(),
    async PAUSE({ gates, world }) {
      gates.close("store.put");
      await world.client.of(runs).patch({ name, namespace }, { spec: { paused: true } });
    },
    SAVED: (stage) => stage.gates.open("store.put"),
    async SAVE_FAILED(stage) {
      await stage.until(() => stage.gates.waiting("store.put") > 0);
      stage.gates.fail("store.put", new ArtifactInvalidError(message));
    },
    // The session receives no requests.
    EXPIRE: noAction,
    FINISHED: (stage) => stage.gates.open("executor.execute"),
  },
});
