import { commandOf, SessionFixture } from "#add-ons/sessions/testing/session-fixture.ts";
import type { SessionOperation } from "#api/sessions/api.ts";
import { newSessionOperation, type SessionOperationEvent } from "#machines/session-operation/machine.ts";
import { InvalidExecuteRequestError } from "#runtime/executor-client.ts";
import { arranged, type Fixture, type Scenario } from "./arranged.ts";
import { Gates } from "./gates.ts";
import { until } from "./until.ts";

type Event = SessionOperationEvent;

const id = "subject";
const program = { durationMs: 10_000 };

/** A session with one client. The executor's calls wait at gates, so that the operation can stay in every state. */
class OperationFixture implements Fixture {
  readonly pod = new SessionFixture();
  readonly gates = new Gates();
  readonly request: SessionOperation;
  session = this.pod.create();
  client = this.pod.connect(this.session);
  isSent = false;

  constructor(request: SessionOperation) {
    this.request = request;
    const { executor } = this.pod;
    const execute = executor.execute.bind(executor);
    const cancel = executor.cancel.bind(executor);
    executor.execute = async (request) => {
      if (request.operation?.startsWith(id)) await this.gates.pass("execute");
      return execute(request);
    };

    executor.cancel = async (execution, ...rest) => {
      if (execution.operation?.startsWith(id)) await this.gates.pass("cancel");
      return cancel(execution, ...rest);
    };
  }

  async send(): Promise<void> {
    this.isSent = true;
    this.gates.close("execute", "cancel");
    await this.client.send(id, this.request);
  }

  /** Occupies the session's only slot. */
  async block(): Promise<void> {
    await this.client.send("blocker", commandOf({ durationMs: 1e9 }));
  }

  /** Starts the command, and then replaces the session as a restart of the agent does. */
  async restart(): Promise<void> {
    await this.client.send(id, this.request);
    this.session.close("the agent stopped");
    this.gates.close("cancel");
    this.session = this.pod.create();
    this.client = this.pod.connect(this.session);
  }

  async end(): Promise<void> {
    this.gates.fail("execute", new InvalidExecuteRequestError("the request is invalid"));
    this.gates.open("cancel");
    if (this.request.writeFile !== undefined)
      await this.client.sendMessage({ type: "input", id, offset: 0, end: true }, "text");
  }

  until(holds: () => boolean | Promise<boolean>, ms?: number): Promise<void> {
    return until(this.pod.clock, holds, ms);
  }

  async state(): Promise<undefined> {}

  stop(): void {
    this.session.close("the test ended");
  }
}

const cancel: Event = { type: "STOP", cause: "cancelled" };
const end: Event = { type: "END" };

const laterEvents: Readonly<Record<string, readonly Event[]>> = {
  Queued: [{ type: "START" }, cancel],
  Starting: [{ type: "STARTED" }, cancel, end],
  StopPending: [{ type: "STARTED" }, end],
  Running: [cancel, end],
  Transferring: [cancel, end],
  Stopping: [end],
  Done: [{ type: "FORGET" }],
};

function scenario(
  name: string,
  first: Event,
  request: SessionOperation,
  prepare?: (fixture: OperationFixture) => Promise<void>,
): Scenario<OperationFixture, Event> {
  return {
    name,
    start: newSessionOperation(),
    events: ({ value }) => (value === "Accepted" ? [first] : (laterEvents[String(value)] ?? [])),
    // An interrupted file operation ends immediately.
    follows: ({ value }) => (value === "Stopping" && request.command === undefined ? end : undefined),
    async build() {
      const fixture = new OperationFixture(request);
      await prepare?.(fixture);
      return fixture;
    },
  };
}

export const sessionOperationArrangements = arranged<OperationFixture, Event>({
  scenarios: [
    {
      ...scenario("a command in the queue", { type: "QUEUE" }, commandOf(program), (fixture) => fixture.block()),
      hasNeighbours: true,
    },
    scenario("a background command", { type: "START" }, commandOf(program, { background: true })),
    scenario("an upload", { type: "TRANSFER" }, { writeFile: { path: "file" } }),
    scenario("a restarted agent", { type: "RESUME" }, commandOf(program), (fixture) => fixture.restart()),
  ],
  arrange: {
    QUEUE: (fixture) => fixture.send(),
    START: async (fixture) =>
      void (await (fixture.isSent ? fixture.client.sendMessage({ type: "cancel", id: "blocker" }) : fixture.send())),
    TRANSFER: (fixture) => fixture.send(),
    RESUME: (fixture) => fixture.session.open(),
    STARTED: (fixture) => fixture.gates.open("execute"),
    STOP: async (fixture) => void (await fixture.client.sendMessage({ type: "cancel", id })),
    END: (fixture) => fixture.end(),
    FORGET: async (fixture) => void (await fixture.client.sendMessage({ type: "acknowledge", id, seq: 1000 })),
  },
});
