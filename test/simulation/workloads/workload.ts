import { runs } from "#api/resources.ts";
import type { World } from "../world.ts";
import { Person } from "./person.ts";
import {
  changePool,
  createClaim,
  createPool,
  poolNames,
  reopenPools,
  resizePool,
  scalePool,
  togglePool,
} from "./pools.ts";
import { cancelRun, createRun, createWorkspace, deleteRun, deleteWorkspace } from "./runs.ts";
import { createWorkflowRun, deleteChild, deleteTemplate, deleteWorkflowRun, repeatWorkflowRun } from "./workflows.ts";

/** Mean milliseconds between two user actions. */
const meanPauseMs = 2000;

/** The user actions, with their relative frequencies. */
const deeds = {
  createRun: 30,
  createRuns: 2,
  createWorkspace: 6,
  repeatWorkflowRun: 1,
  createWorkflowRun: 8,
  cancelRun: 4,
  deleteRun: 3,
  touchRun: 4,
  deleteWorkspace: 2,
  deleteWorkflowRun: 1.5,
  deleteChild: 2,
  deleteTemplate: 0.5,
  scalePool: 1.5,
  changePool: 0.7,
  resizePool: 0.3,
  togglePool: 0.5,
} as const;
type Deed = keyof typeof deeds;

/** Simulates the users of a cluster. */
export class Workload {
  readonly #world: World;
  readonly #person: Person;
  readonly #limit: number;
  #done = 0;

  /** @param limit the number of actions after which the users stop, used to shrink a failing seed */
  constructor(world: World, limit: number) {
    this.#world = world;
    this.#person = new Person(world, "people");
    this.#limit = limit;
  }

  get done(): number {
    return this.#done;
  }

  /** Creates the pools and some initial work. */
  async begin(autoscaling: boolean): Promise<void> {
    await createClaim(this.#person);
    for (const name of poolNames) await createPool(this.#person, name, autoscaling);
    await createWorkspace(this.#person, poolNames);
    await createWorkflowRun(this.#person, poolNames);
    this.#next();
  }

  /** Reopens everything that is closed, so that waiting work can continue. */
  async end(): Promise<void> {
    await reopenPools(this.#person);
  }

  #next(): void {
    const { clock, faults } = this.#world;
    clock.after(this.#person.dice.withMean(meanPauseMs), () => {
      if (!faults.active || this.#done >= this.#limit) return;
      this.#done++;
      void this.#do(this.#person.dice.weighted(deeds)).then(() => this.#next());
    });
  }

  async #do(deed: Deed): Promise<void> {
    const person = this.#person;
    switch (deed) {
      case "createRun":
        return createRun(person, poolNames);
      case "createRuns":
        for (let count = person.dice.int(3, 12); count > 0; count--) await createRun(person, poolNames);
        return;
      case "createWorkspace":
        return createWorkspace(person, poolNames);
      case "repeatWorkflowRun":
        return repeatWorkflowRun(person);
      case "createWorkflowRun":
        return createWorkflowRun(person, poolNames);
      case "cancelRun":
        return cancelRun(person);
      case "deleteRun":
        return deleteRun(person);
      case "touchRun": {
        // Another user's write between a read and a write causes conflicts.
        const run = person.any(runs);
        if (run === undefined) return;
        return person.patch(runs, run.metadata.name, { metadata: { annotations: { touched: person.name("by") } } });
      }
      case "deleteWorkspace":
        return deleteWorkspace(person);
      case "deleteWorkflowRun":
        return deleteWorkflowRun(person);
      case "deleteChild":
        return deleteChild(person);
      case "deleteTemplate":
        return deleteTemplate(person);
      case "scalePool":
        return scalePool(person);
      case "changePool":
        return changePool(person);
      case "resizePool":
        return resizePool(person);
      case "togglePool":
        return togglePool(person);
      default:
        deed satisfies never;
    }
  }
}
