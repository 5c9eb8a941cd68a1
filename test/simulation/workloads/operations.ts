import type { World } from "../world.ts";
import { answerGate, askMuch, askOnce, changeSpec, deleteAction, resumeAll, retryRun } from "./actions.ts";
import { Person } from "./person.ts";

/** Mean milliseconds between two user actions. */
const meanPauseMs = 2000;

/** The operations on existing runs, with their relative frequencies. */
const deeds = { askOnce: 14, askMuch: 3, answerGate: 16, retryRun: 8, changeSpec: 1.5, deleteAction: 1.5 } as const;

const work = { answerGate, retryRun, askOnce, askMuch, changeSpec, deleteAction };

/** Simulates users who suspend, resume, stop and retry other users' runs. */
export class Operations {
  readonly #world: World;
  readonly #person: Person;
  readonly #limit: number;
  #done = 0;

  /** @param limit the number of actions after which the users stop */
  constructor(world: World, limit: number) {
    this.#world = world;
    this.#person = new Person(world, "operators");
    this.#limit = limit;
  }

  get done(): number {
    return this.#done;
  }

  begin(): void {
    const { clock, faults } = this.#world;
    clock.after(this.#person.dice.withMean(meanPauseMs), () => {
      if (!faults.active || this.#done >= this.#limit) return;
      this.#done++;
      void work[this.#person.dice.weighted(deeds)](this.#person).then(() => this.begin());
    });
  }

  /** Resumes most of the work that is waiting for a person. */
  async end(): Promise<void> {
    await resumeAll(this.#person);
  }
}
