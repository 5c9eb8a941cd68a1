import type { AnyMachineSnapshot } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { runLayout } from "#files/layout.ts";
import { pods } from "#kube/builtin.ts";
import { type AttemptEvent, newAttempt } from "#machines/attempt/machine.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { AgentWorld } from "#test/integration/support/agent-world.ts";
import { timestamp } from "#util/time.ts";
import { artifact } from "../samples/samples.ts";
import { arranged, type Scene, type Stage } from "./arranged.ts";
import { Gates } from "./gates.ts";
import { namespace } from "./pool.ts";
import { until } from "./until.ts";

const name = "subject";
const message = "text for people";
/** A third-party finalizer that keeps a deleted Run visible. */
const keeper = "test.example.com/keep";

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
class AttemptStage implements Stage {
  readonly world = new AgentWorld();
  readonly gates = new Gates();
  #run: Run | undefined;

  constructor() {
    this.world.hold = (point) => this.gates.pass(point);
    // As in a cluster, the response to a write arrives before its watch event.
    this.world.api.faults.onWatchEvent = () => ({ delayMs: 5 });
  }

  get uid(): string {
    return this.#run?.metadata.uid ?? "";
  }

  /** Creates a Run with an input to stage, on a ready agent that has not seen it yet. */
  async start(exitCode: number, spec: Partial<RunSpec> = {}): Promise<void> {
    const { world } = this;
    const stored = await world.store.put({ runUid: "producer", name: "input" }, bytes("data"), { maxBytes: 100 });
    const ref: ArtifactRef = { name: "input", driver: "Filesystem", type: "File", ...stored };
    world.programs.set(name, () => ({ durationMs: 10, exitCode }));
    world.start();
    await this.until(() => world.agent?.ready === true);
    this.gates.close(gateOf.Assigned ?? "");
    await world.createRun(name, { timeout: "1m", artifactInputs: [{ ref, path: "in" }], ...spec });
    await this.patch({ metadata: { finalizers: [keeper] } });
    this.#run = await world.assign(name);
    await this.until(() => this.gates.waiting("executor.health") > 0);
  }

  /** Advances the attempt from one state to another, and holds it there. */
  goOn(from: string, to: string): void {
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
  async dieIn(state: string): Promise<void> {
    const order = ["Claiming", "Preparing", "Staging", "Starting", "Executing"];
    let before = "Assigned";
    for (const next of order.slice(0, order.indexOf(state) + 1)) {
      this.goOn(before, next);
      const gate = gateOf[next] ?? "";
      await this.until(() => this.gates.waiting(gate) > 0);
      before = next;
    }
    this.world.crash();
    this.gates.open(gateOf[state] ?? "");
  }

  patch(change: object): Promise<Run> {
    return this.world.client.of(runs).patch({ name, namespace }, change);
  }

  /** Deletes the Run, or updates it again if it is already being deleted. */
  async remove(): Promise<void> {
    const { deletionTimestamp } = (await this.world.run(name)).metadata;
    if (deletionTimestamp === undefined) await this.world.client.of(runs).delete({ name, namespace });
    else await this.patch({ metadata: { labels: { "test.example.com/touched": "yes" } } });
  }

  /** The attempt's files, accessed without the gates. */
  get layout() {
    const workspace = this.#run?.spec.workspace?.name;
    return runLayout(this.world.files.root, { runUid: this.uid, attempt: 1, ...(workspace && { workspace }) });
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
const cancellable = ["Assigned", ...limited, "Collecting", "Uploading"];
const interruptible = [...limited, "Collecting", "Uploading", "SalvagingArtifacts"];

function eventsIn(snapshot: AnyMachineSnapshot, exitCode: number): AttemptEvent[] {
  const state = String(snapshot.value);
  const reason = failures[state];
  return [
    ...(success[state] ?? []),
    ...(state === "Salvaging" && snapshot.context.outcome?.reason === "ExitNonZero"
      ? [{ type: "COLLECTED", outputs: {}, artifacts: 1 } as const]
      : []),
    ...(state === "Executing" ? [{ type: "EXIT", exitCode } as const] : []),
    ...(reason === undefined ? [] : [{ type: "FAILED", reason, message } as const]),
    ...(limited.includes(state) ? [{ type: "TIMEOUT", message } as const] : []),
    ...(cancellable.includes(state) ? [{ type: "CANCEL", message } as const] : []),
    ...(state === "Done" ? [] : [{ type: "FENCED" } as const]),
  ];
}

function scene(sceneName: string, exitCode: number): Scene<AttemptStage, AttemptEvent> {
  return {
    name: sceneName,
    start: newAttempt(),
    events: (snapshot) => eventsIn(snapshot, exitCode),
    async build() {
      const stage = new AttemptStage();
      await stage.start(exitCode);
      return stage;
    },
  };
}

/** The agent died after the claim, and the new agent learns the state from the executor. */
function afterRestart(execution: "Known" | "NeverStarted" | "Lost"): Scene<AttemptStage, AttemptEvent> {
  return {
    name: `after a restart of the agent, with an execution that is ${execution}`,
    start: newAttempt(),
    events: (snapshot) => (snapshot.value === "Assigned" ? [{ type: "RESUME", execution }] : eventsIn(snapshot, 0)),
    async build() {
      const stage = new AttemptStage();
      await stage.start(0);
      await stage.dieIn(execution === "NeverStarted" ? "Preparing" : "Executing");
      if (execution === "Lost") {
        stage.world.clock.advance(1000);
        stage.world.executor.boot();
      }
      return stage;
    },
  };
}

const pausedSession: Scene<AttemptStage, AttemptEvent> = {
  name: "a session that is paused",
  start: newAttempt(),
  events: ({ value }) =>
    value === "Executing"
      ? [{ type: "SAVED", snapshot: artifact("files.tar", "snapshot-1") }]
      : (success[String(value)] ?? []).slice(0, 1),
  async build() {
    const stage = new AttemptStage();
    await stage.start(0, { mode: { session: {} } });
    return stage;
  },
};

const outlastedDrain = (exitCode: number): Scene<AttemptStage, AttemptEvent> => ({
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
    const stage = new AttemptStage();
    stage.world.savesWorkspaces = true;
    await stage.world.createWorkspace(name);
    await stage.start(exitCode, { workspace: { name } });
    return stage;
  },
});

/** Requests a save, and deletes the Pod with too little time for the Run to continue. */
async function deletePod({ client, clock, identity, agent }: AgentWorld): Promise<void> {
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

export const attemptArrangements = arranged<AttemptStage, AttemptEvent>({
  scenes: [
    scene("a program that ends well", 0),
    scene("a program that ends badly", 3),
    pausedSession,
    outlastedDrain(0),
    outlastedDrain(3),
    afterRestart("Known"),
    afterRestart("NeverStarted"),
    afterRestart("Lost"),
  ],
  arrange: {
    ADMIT: (stage) => stage.goOn("Assigned", "Claiming"),
    REFUSE(stage) {
      stage.world.executor.setHealth({ healthy: false, message });
      stage.goOn("Assigned", "Reporting");
    },
    RESUME(stage, { execution }) {
      stage.hold(execution === "Known" ? "Executing" : execution === "Lost" ? "Killing" : "Preparing");
      stage.world.start();
    },
    CLAIMED: (stage) => stage.goOn("Claiming", "Preparing"),
    PREPARED: (stage) => stage.goOn("Preparing", "Staging"),
    STAGED: (stage) => stage.goOn("Staging", "Starting"),
    STARTED: (stage) => stage.goOn("Starting", "Executing"),
    EXIT: (stage, { exitCode }) => stage.goOn("Executing", exitCode === 0 ? "Collecting" : "Salvaging"),
    async SAVED(stage) {
      stage.hold("Killing");
      await stage.patch({ spec: { paused: true } });
    },
    async COLLECTED(stage, { artifacts }) {
      if (artifacts > 0) await stage.world.files.writeFile(`${stage.layout.artifacts}/file`, Buffer.from("text"));
      else await stage.world.files.remove(`${stage.layout.artifacts}/file`);
      stage.goOn("Collecting", artifacts > 0 ? "Uploading" : "Reporting");
    },
    UPLOADED: (stage) => stage.goOn("Uploading", "Reporting"),
    FAILED: (stage, { reason }) => fail(stage, reason),
    async TIMEOUT(stage) {
      stage.hold("Killing");
    },
    async INTERRUPT(stage) {
      stage.hold("Killing");
      await deletePod(stage.world);
    },
    async CANCEL(stage) {
      stage.hold("Killing");
      stage.hold("Reporting");
      await stage.patch({ spec: { termination: { mode: "Immediate", message } } });
    },
    async FENCED(stage) {
      stage.hold("Killing");
      await stage.remove();
    },
    GONE(stage) {
      stage.hold("Reporting");
      stage.hold("Salvaging");
      // Calls that were in progress when the agent was killed also end.
      for (const gate of Object.values(gateOf)) {
        if (gate === gateOf.Salvaging) stage.gates.letOn(gate);
        else if (gate !== gateOf.Reporting) stage.gates.open(gate);
      }
    },
    REPORTED: (stage) => stage.gates.open(gateOf.Reporting ?? ""),
  },
});

/** Removes something that the current effect needs, so that it fails. */
async function fail(stage: AttemptStage, reason: RunFailureReason): Promise<void> {
  const { world, gates, layout } = stage;
  switch (reason) {
    case "StartFailed":
      stage.hold("Reporting");
      return gates.fail("files.makeDirectory", new Error("the disk is full"));
    case "ArtifactInputFailed":
      stage.hold("Reporting");
      await world.volume.remove("/artifacts/runs/producer/artifacts/input");
      return gates.open("store.open");
    case "AttemptLost":
      stage.hold("Killing");
      world.executor.boot();
      return gates.open("executor.execute", "executor.watch");
    case "OutputsInvalid":
      stage.hold("Reporting");
      await world.files.writeFile(layout.outputs, Buffer.from("nonsense\n"));
      return gates.open("files.readFile");
    case "ArtifactInvalid":
      stage.hold("Reporting");
      return gates.fail("store.put", new ArtifactInvalidError("it is too large"));
    default:
      throw new RangeError(`no way is known to a failure with ${reason}`);
  }
}
