import type { AnyMachineSnapshot } from "xstate";
import { createFunctionController } from "#add-ons/functions/controller/index.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { functionFinalizer } from "#api/labels.ts";
import { functions, runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { type FunctionEvent, restoreFunction } from "#machines/function/machine.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { afterFailedReplica } from "../samples/function.ts";
import { arranged, type Fixture } from "./arranged.ts";
import { namespace } from "./pool.ts";

const ref = { name: "greet", namespace };
/** A third-party finalizer that keeps the object visible after its deletion. */
const keepFinalizer = "test.example.com/keep";

/** The real controller, with the test in the role of the scheduler and the agents. */
class FunctionFixture implements Fixture {
  readonly #plane = new ControlPlane();
  readonly #functions = this.#plane.client.of(functions);
  readonly #runs = this.#plane.client.of(runs);
  #version = 0;
  /** Whether a replica of the latest template has loaded. */
  hasLoaded = false;

  /** Changes the template. The first call creates the Function. */
  async revise(): Promise<void> {
    if (this.#version > 0) {
      await this.#functions.patch(ref, { spec: { template: this.#nextTemplate() } });
      return;
    }

    await this.#create();
    await this.#start();
  }

  async delete(): Promise<void> {
    const isNew = this.#version === 0;
    if (isNew) await this.#create();

    await this.#functions.delete(ref);
    if (isNew) await this.#start();
  }

  /** Waits for a replica that has not started, and then lets it load or fail. */
  async startReplica(outcome: RunStatus): Promise<void> {
    const waiting = async () =>
      (await this.#active()).find((run) => run.status?.phase === "Pending" && !run.spec.termination);
    await this.until(async () => (await waiting()) !== undefined);
    this.hasLoaded = outcome.phase === "Ready";
    let run = await waiting();
    for (const status of [{ phase: "Scheduled" }, { phase: "Running" }, outcome] as const) {
      run = run && (await this.#runs.update({ ...run, status }, "status"));
    }
  }

  /** Ends the replicas that the controller has retired. */
  async endRetired(): Promise<void> {
    await this.#plane.settle();
    for (const run of await this.#active()) {
      if (run.spec.termination) await this.#runs.update({ ...run, status: { phase: "Cancelled" } }, "status");
    }
  }

  until(holds: () => boolean | Promise<boolean>, ms?: number): Promise<void> {
    return this.#plane.until(holds, ms);
  }

  async state(): Promise<string | undefined> {
    return (await this.#plane.find(functions, ref.name))?.status?.phase;
  }

  stop(): void {
    this.#plane.stop();
  }

  #start(): Promise<void> {
    return this.#plane.start((deps, informers) => [createFunctionController(deps, informers, undefined)]);
  }

  async #create(): Promise<void> {
    const metadata = { ...ref, finalizers: [keepFinalizer, functionFinalizer] };
    await this.#functions.create({ metadata, spec: { template: this.#nextTemplate() } });
  }

  #nextTemplate() {
    this.hasLoaded = false;
    const source = { inline: `# version ${++this.#version}`, inlinePath: "greet.sh" };
    return { spec: { runtime: "bash", source, mode: { function: { handler: "greet.handle" } } } };
  }

  async #active(): Promise<Run[]> {
    return (await this.#runs.list({ namespace })).items.filter(({ status }) => !isTerminal(status?.phase));
  }
}

const complete: FunctionEvent = { type: "REPLICAS_SEEN", desired: 1, ready: [6], oldServing: 0 };

function edits(snapshot: AnyMachineSnapshot): FunctionEvent[] {
  if (snapshot.value === "Terminating") return [];

  const hash = snapshot.context.status.revisions?.at(-1).hash === "a" ? "b" : "a";
  return [{ type: "TEMPLATE_SEEN", hash, name: `greet-${hash}`, now: 1_751_803_200_000 }, { type: "DELETED" }];
}

function follows({ value }: AnyMachineSnapshot, event: FunctionEvent): FunctionEvent | undefined {
  if (event === complete && value === "Progressing") return complete;
  return event.type === "DELETED" ? { type: "FINALIZER_LEFT", unfinished: 0 } : undefined;
}

export const functionArrangements = arranged<FunctionFixture, FunctionEvent>({
  scenarios: [
    {
      name: "a Function with one replica",
      start: restoreFunction(undefined),
      events: (snapshot) => [...edits(snapshot), ...(snapshot.value === "Progressing" ? [complete] : [])],
      follows,
      build: async () => new FunctionFixture(),
    },
    {
      name: "a Function whose first replica fails",
      start: afterFailedReplica,
      events(snapshot) {
        if (snapshot === afterFailedReplica) return [{ ...complete, ready: [] }];
        return snapshot.value === "Failed" ? [...edits(snapshot), complete] : [];
      },
      follows,
      async build() {
        const fixture = new FunctionFixture();
        await fixture.revise();
        await fixture.until(async () => (await fixture.state()) === "Progressing");
        return fixture;
      },
    },
  ],
  arrange: {
    TEMPLATE_SEEN: (fixture) => fixture.revise(),
    async REPLICAS_SEEN(fixture, { ready }) {
      if (ready.length === 0)
        return fixture.startReplica({ phase: "Failed", reason: "StartFailed", message: "syntax error" });
      // After a recovery, the replica has already loaded.
      if (!fixture.hasLoaded) await fixture.startReplica({ phase: "Ready" });

      await fixture.endRetired();
    },
    DELETED: (fixture) => fixture.delete(),
    FINALIZER_LEFT: (fixture) => fixture.endRetired(),
  },
});
