import type { AnyMachineSnapshot } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { runLayout } from "#files/layout.ts";
import { pods } from "#kube/builtin.ts";
import { type AttemptEvent, newAttempt } from "#machines/attempt/machine.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { AgentFixture } from "#test/integration/support/agent-fixture.ts";
import { timestamp } from "#util/time.ts";
import { artifact } from "../samples/samples.ts";
import { arranged, type Fixture, type Scenario } from "./arranged.ts";
import { Gates } from "./gates.ts";
import { namespace } from "./pool.ts";
import { until } from "./until.ts";

const name = "subject";
const message = "text for people";
/** A third-party finalizer that keeps a deleted Run visible. */
const keepFinalizer = "test.example.com/keep";

/** The gate for each state of an attempt. The attempt stays in the state while the gate is closed. */
const gateOf: Readonly<Record<string, string>> = {
  Assigned: "executor.health",
  Claiming: "api.request PUT",
  Preparing: "files.makeDirectory",
  Staging: "store.open",
  Starting: "executor.execute",
  Executing: "executor.watch",
  Collecting: "files.readFile",
  Uploading: "store.put",
  Killing: "executor.cancel",
  Salvaging: "files.readFile",
  SalvagingArtifacts: "store.put",
  Reporting: "api.request PUT",
};

/** One agent with one Run. The attempt stays in each state until the next arrangement. */
class AttemptFixture implements Fixture {
  readonly agentFixture = new AgentFixture();
  readonly gates = new Gates();
  #run: Run | undefined;

  constructor() {
    this.agentFixture.hold = (point) => this.gates.pass(point);
    // As in a cluster, the response to a write arrives before its watch event.
    this.agentFixture.api.faults.onWatchEvent = () => ({ delayMs: 5 });
  }

  get uid(): string {
    return this.#run?.metadata.uid ?? "";
  }

  /** Creates a Run with an input to stage, on a ready agent that has not seen it yet. */
  async start(exitCode: number, spec: Partial<RunSpec> = {}): Promise<void> {
    const { agentFixture } = this;
    const stored = await agentFixture.store.put({ runUid: "producer", name: "input" }, bytes("data"), {
      maxBytes: 100,
    });
    const ref: ArtifactRef = { name: "input", driver: "Filesystem", type: "File", ...stored };
    agentFixture.programs.set(name, () => ({ durationMs: 10, exitCode }));
    agentFixture.start();
    await this.until(() => agentFixture.agent?.ready === true);
    this.gates.close(gateOf.Assigned ?? "");
    await agentFixture.createRun(name, { timeout: "1m", artifactInputs: [{ ref, path: "in" }], ...spec });
    await this.patch({ metadata: { finalizers: [keepFinalizer] } });
    this.#run = await agentFixture.assign(name);
    await this.until(() => this.gates.waiting("executor.health") > 0);
  }

  /** Advances the attempt from one state to another, and holds it there. */
  advance(from: string, to: string): void {
    this.hold(to);
    if (this.#gateOf(from) !== this.#gateOf(to)) this.gates.open(this.#gateOf(from));
  }

  hold(state: string): void {
    this.gates.close(this.#gateOf(state));
  }

  /** A session starts without a call to the executor, so the write that marks it Ready holds it instead. */
  #gateOf(state: string): string {
    const isSession = this.#run?.spec.mode?.session !== undefined;
    return isSession && state === "Starting" ? "api.request PUT" : (gateOf[state] ?? "");
  }

  /** Kills only the agent, at the start of the given state. */
  async crashIn(state: string): Promise<void> {
    const order = ["Claiming", "Preparing", "Staging", "Starting", "Executing"];
    let before = "Assigned";
    for (const next of order.slice(0, order.indexOf(state) + 1)) {
      this.advance(before, next);
      const gate = gateOf[next] ?? "";
      await this.until(() => this.gates.waiting(gate) > 0);
      before = next;
    }

    this.agentFixture.crash();
    this.gates.open(gateOf[state] ?? "");
  }

  patch(change: object): Promise<Run> {
    return this.agentFixture.client.of(runs).patch({ name, namespace }, change);
  }

  /** Deletes the Run, or updates it again if it is already being deleted. */
  async remove(): Promise<void> {
    const { deletionTimestamp } = (await this.agentFixture.run(name)).metadata;
    if (deletionTimestamp === undefined) await this.agentFixture.client.of(runs).delete({ name, namespace });
    else await this.patch({ metadata: { labels: { "test.example.com/touched": "yes" } } });
  }

  /** The attempt's files, accessed without the gates. */
  get layout() {
    const workspace = this.#run?.spec.workspace?.name;
    return runLayout(this.agentFixture.files.root, { runUid: this.uid, attempt: 1, ...(workspace && { workspace }) });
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

async function* bytes(text: string) {
  yield Buffer.from(text);
}

/** The failure reason for each state's effect. */
const failures: Readonly<Record<string, RunFailureReason>> = {
  Preparing: "StartFailed",
  Staging: "ArtifactInputFailed",
  Starting: "AttemptLost",
  Executing: "AttemptLost",
  Collecting: "OutputsInvalid",
  Salvaging: "OutputsInvalid",
  Uploading: "ArtifactInvalid",
  SalvagingArtifacts: "ArtifactInvalid",
};

const success: Readonly<Record<string, readonly AttemptEvent[]>> = {
  Assigned: [{ type: "ADMIT" }, { type: "REFUSE", message }],
  Claiming: [{ type: "CLAIMED" }],
  Preparing: [{ type: "PREPARED" }],
  Staging: [{ type: "STAGED" }],
  Starting: [{ type: "STARTED" }],
  Collecting: [
    { type: "COLLECTED", outputs: {}, artifacts: 0 },
    { type: "COLLECTED", outputs: {}, artifacts: 1 },
  ],
  Uploading: [{ type: "UPLOADED", artifactRefs: [] }],
  Killing: [{ type: "GONE" }],
  Salvaging: [{ type: "COLLECTED", outputs: {}, artifacts: 0 }],
  SalvagingArtifacts: [{ type: "UPLOADED", artifactRefs: [] }],
  Reporting: [{ type: "REPORTED" }],
};

const limited = ["Preparing", "Staging", "Starting", "Executing"];
const cancellable = [
  "Assigned",
  "Claiming",
  ...limited,
  "Collecting",
  "Uploading",
  "Killing",
  "Salvaging",
  "SalvagingArtifacts",
];
const interruptible = [...limited, "Collecting", "Uploading", "SalvagingArtifacts"];

function eventsIn(snapshot: AnyMachineSnapshot, exitCode: number): AttemptEvent[] {
  const state = String(snapshot.value);
  const reason = failures[state];
  const isTerminated = snapshot.context.termination !== undefined;
  const isFenced = state === "Killing" && snapshot.context.outcome === undefined;
  return [
    ...(success[state] ?? []),
    ...(state === "Salvaging" && snapshot.context.outcome?.reason === "ExitNonZero"
      ? [{ type: "COLLECTED", outputs: {}, artifacts: 1 } as const]
      : []),
    ...(state === "Executing" ? [{ type: "EXIT", exitCode } as const] : []),
    ...(reason === undefined ? [] : [{ type: "FAILED", reason, message } as const]),
    ...(limited.includes(state) ? [{ type: "TIMEOUT", message } as const] : []),
    ...(cancellable.includes(state) && !isTerminated && !isFenced ? [{ type: "CANCEL", message } as const] : []),
    ...(state === "Done" ? [] : [{ type: "FENCED" } as const]),
  ];
}

function scenario(scenarioName: string, exitCode: number): Scenario<AttemptFixture, AttemptEvent> {
  return {
    name: scenarioName,
    start: newAttempt(),
    events: (snapshot) => eventsIn(snapshot, exitCode),
    async build() {
      const fixture = new AttemptFixture();
      await fixture.start(exitCode);
      return fixture;
    },
  };
}

/** The agent died after the claim, and the new agent learns the state from the executor. */
function afterRestart(execution: "Known" | "NeverStarted" | "Lost"): Scenario<AttemptFixture, AttemptEvent> {
  return {
    name: `after a restart of the agent, with an execution that is ${execution}`,
    start: newAttempt(),
    events: (snapshot) => (snapshot.value === "Assigned" ? [{ type: "RESUME", execution }] : eventsIn(snapshot, 0)),
    async build() {
      const fixture = new AttemptFixture();
      await fixture.start(0);
      await fixture.crashIn(execution === "NeverStarted" ? "Preparing" : "Executing");
      if (execution === "Lost") {
        fixture.agentFixture.clock.advance(1000);
        fixture.agentFixture.executor.boot();
      }

      return fixture;
    },
  };
}

const pausedSession: Scenario<AttemptFixture, AttemptEvent> = {
  name: "a session that is paused",
  start: newAttempt(),
  events: ({ value }) =>
    value === "Executing"
      ? [{ type: "SAVED", snapshot: artifact("files.tar", "snapshot-1") }]
      : (success[String(value)] ?? []).slice(0, 1),
  async build() {
    const fixture = new AttemptFixture();
    await fixture.start(0, { mode: { session: {} } });
    return fixture;
  },
};

const sessionOverLimit: Scenario<AttemptFixture, AttemptEvent> = {
  ...pausedSession,
  name: "a session that exceeds a limit",
  events: ({ value }) =>
    value === "Executing"
      ? [{ type: "LIMIT_EXCEEDED", reason: "MemoryLimitExceeded", message }]
      : (success[String(value)] ?? []).slice(0, 1),
};

const lateStart: Scenario<AttemptFixture, AttemptEvent> = {
  ...scenario("a program that starts while it is cancelled", 0),
  events({ value }) {
    if (value === "Starting") return [{ type: "CANCEL", message }];
    return value === "Killing" ? [{ type: "STARTED" }] : (success[String(value)] ?? []).slice(0, 1);
  },
};

const outlastedDrain = (exitCode: number): Scenario<AttemptFixture, AttemptEvent> => ({
  name: `a Run whose workspace must be saved, with exit code ${exitCode}`,
  start: newAttempt(),
  events: ({ value, context }) => [
    ...(success[String(value)] ?? []),
    ...(value === "Salvaging" && context.outcome?.reason === "ExitNonZero"
      ? [{ type: "COLLECTED", outputs: {}, artifacts: 1 } as const]
      : []),
    ...(value === "Executing" ? [{ type: "EXIT", exitCode } as const] : []),
    ...(interruptible.includes(String(value)) ? [{ type: "INTERRUPT", reason: "PodDeleted", message } as const] : []),
  ],
  async build() {
    const fixture = new AttemptFixture();
    fixture.agentFixture.savesWorkspaces = true;
    await fixture.agentFixture.createWorkspace(name);
    await fixture.start(exitCode, { workspace: { name } });
    return fixture;
  },
});

/** Requests a save, and deletes the Pod with too little time for the Run to continue. */
async function deletePod({ client, clock, identity, agent }: AgentFixture): Promise<void> {
  const workspace = await client.of(persistentWorkspaces).get({ name, namespace });
  const save = { reason: "PodDeletion", request: "last", time: timestamp(clock.now()) } as const;
  await client
    .of(persistentWorkspaces)
    .update({ ...workspace, status: { ...workspace.status, phase: "Bound", save } }, "status");
  const { metadata } = await client.of(pods).create({
    metadata: { name: identity.name, namespace },
    spec: { nodeName: "node", containers: [{ name: "runtime", image: "bash" }] },
  });
  await client.of(pods).delete(metadata, { gracePeriodSeconds: 10 });
  void agent?.drain(60_000);
}

export const attemptArrangements = arranged<AttemptFixture, AttemptEvent>({
  scenarios: [
    scenario("a program that ends well", 0),
    scenario("a program that ends badly", 3),
    pausedSession,
    sessionOverLimit,
    lateStart,
    outlastedDrain(0),
    outlastedDrain(3),
    afterRestart("Known"),
    afterRestart("NeverStarted"),
    afterRestart("Lost"),
  ],
  arrange: {
    ADMIT: (fixture) => fixture.advance("Assigned", "Claiming"),
    REFUSE(fixture) {
      fixture.agentFixture.executor.setHealth({ healthy: false, message });
      fixture.advance("Assigned", "Reporting");
    },
    RESUME(fixture, { execution }) {
      fixture.hold(execution === "Known" ? "Executing" : execution === "Lost" ? "Killing" : "Preparing");
      fixture.agentFixture.start();
    },
    CLAIMED: (fixture) => fixture.advance("Claiming", "Preparing"),
    PREPARED: (fixture) => fixture.advance("Preparing", "Staging"),
    STAGED: (fixture) => fixture.advance("Staging", "Starting"),
    STARTED: (fixture) => fixture.advance("Starting", "Executing"),
    EXIT: (fixture, { exitCode }) => fixture.advance("Executing", exitCode === 0 ? "Collecting" : "Salvaging"),
    async SAVED(fixture) {
      fixture.hold("Killing");
      await fixture.patch({ spec: { paused: true } });
    },
    async COLLECTED(fixture, { artifacts }) {
      if (artifacts > 0)
        await fixture.agentFixture.files.writeFile(`${fixture.layout.artifacts}/file`, Buffer.from("text"));
      else await fixture.agentFixture.files.remove(`${fixture.layout.artifacts}/file`);

      fixture.advance("Collecting", artifacts > 0 ? "Uploading" : "Reporting");
    },
    UPLOADED: (fixture) => fixture.advance("Uploading", "Reporting"),
    FAILED: (fixture, { reason }) => fail(fixture, reason),
    LIMIT_EXCEEDED(fixture, { reason }) {
      const breaches = [{ runUid: fixture.uid, attempt: 1, breach: { reason, message } }];
      fixture.hold("Killing");
      fixture.agentFixture.executor.setHealth({ healthy: true, message: "", breaches });
    },
    async TIMEOUT(fixture) {
      fixture.hold("Killing");
    },
    async INTERRUPT(fixture) {
      fixture.hold("Killing");
      await deletePod(fixture.agentFixture);
    },
    async CANCEL(fixture) {
      fixture.hold("Killing");
      fixture.hold("Reporting");
      await fixture.patch({ spec: { termination: { mode: "Immediate", message } } });
    },
    async FENCED(fixture) {
      fixture.hold("Killing");
      await fixture.remove();
    },
    GONE(fixture) {
      fixture.hold("Reporting");
      fixture.hold("Salvaging");
      // Calls that were in progress when the agent was killed also end.
      for (const gate of Object.values(gateOf)) {
        if (gate === gateOf.Salvaging) fixture.gates.releaseWaiting(gate);
        else if (gate !== gateOf.Reporting) fixture.gates.open(gate);
      }
    },
    REPORTED: (fixture) => fixture.gates.open(gateOf.Reporting ?? ""),
  },
});

/** Removes something that the current effect needs, so that it fails. */
async function fail(fixture: AttemptFixture, reason: RunFailureReason): Promise<void> {
  const { agentFixture, gates, layout } = fixture;
  switch (reason) {
    case "StartFailed":
      fixture.hold("Reporting");
      return gates.fail("files.makeDirectory", new Error("the disk is full"));
    case "ArtifactInputFailed":
      fixture.hold("Reporting");
      await agentFixture.volume.remove("/artifacts/runs/producer/artifacts/input");
      return gates.open("store.open");
    case "AttemptLost":
      fixture.hold("Killing");
      agentFixture.executor.boot();
      return gates.open("executor.execute", "executor.watch");
    case "OutputsInvalid":
      fixture.hold("Reporting");
      await agentFixture.files.writeFile(layout.outputs, Buffer.from("nonsense\n"));
      return gates.open("files.readFile");
    case "ArtifactInvalid":
      fixture.hold("Reporting");
      return gates.fail("store.put", new ArtifactInvalidError("it is too large"));
    default:
      throw new RangeError(`no way is known to a failure with ${reason}`);
  }
}
