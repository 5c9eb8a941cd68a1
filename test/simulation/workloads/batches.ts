import { batches, runs, runtimes } from "#api/resources.ts";
import type { World } from "../world.ts";
import { Person } from "./person.ts";
import { changePool, changeStore, createClaim, createPool, otherClaimName, scalePool } from "./pools.ts";

const runtime = "large";
const meanPauseMs = 4000;

/** The user actions, with their relative frequencies. */
const deeds = {
  submit: 4,
  suspend: 2,
  resume: 3,
  cancel: 1,
  retry: 3,
  delete: 0.5,
  deleteChunk: 2,
  changePool: 1,
  changeStore: 1.5,
  scalePool: 1,
} as const;

/** Simulates the users who submit and control Batches. */
export class BatchWorkload {
  readonly #person: Person;
  readonly #limit: number;
  done = 0;

  /** @param limit the number of actions after which the users stop, used to shrink a failing seed */
  constructor(world: World, limit: number) {
    this.#person = new Person(world, "batch users");
    this.#limit = limit;
  }

  async begin(): Promise<void> {
    await createClaim(this.#person);
    await createClaim(this.#person, otherClaimName);
    await createPool(this.#person, runtime);
    await this.#submit();
    this.#next();
  }

  /** Lets every Batch run to its end. */
  async end(): Promise<void> {
    const person = this.#person;
    await person.patch(runtimes, runtime, { spec: { replicas: 3 } });
    for (const { metadata } of person.world.objects(batches)) {
      await person.patch(batches, metadata.name, { spec: { suspend: false } });
    }
  }

  #next(): void {
    const { world, dice } = this.#person;
    world.clock.after(dice.withMean(meanPauseMs), () => {
      if (!world.faults.active || this.done >= this.#limit) return;
      this.done++;
      void this.#do(dice.weighted(deeds)).then(() => this.#next());
    });
  }

  async #do(deed: keyof typeof deeds): Promise<void> {
    const person = this.#person;
    const batch = person.any(batches);
    const change = async (spec: object) => batch && person.patch(batches, batch.metadata.name, { spec });
    switch (deed) {
      case "submit":
        return this.#submit();
      case "suspend":
      case "resume":
        return change({ suspend: deed === "suspend" });
      case "cancel":
        return change({ cancel: true });
      case "retry":
        return change({ attempts: (batch?.status?.attempt ?? 0) + 1, cancel: false });
      case "delete":
        return batch && person.delete(batches, batch.metadata.name);
      case "deleteChunk": {
        const chunk = person.any(runs);
        return chunk && person.delete(runs, chunk.metadata.name);
      }
      case "changePool":
        return changePool(person);
      case "changeStore":
        await changeStore(person, runtime);
        return this.#submit();
      case "scalePool":
        return scalePool(person);
      default:
        deed satisfies never;
    }
  }

  /** Most items are fast, and a few outlast a time slice. */
  #submit(): Promise<void> {
    const { dice } = this.#person;
    const items = Array.from({ length: dice.int(1, 150) }, () =>
      dice.chance(0.02) ? dice.int(2000, 12_000) : dice.int(1, 120),
    );
    const spec = {
      runtime,
      args: ["sleep"],
      items: { inline: items.join("\n") },
      parallelism: dice.int(1, 4),
      backoffLimitPerIndex: dice.int(0, 1),
      ...(dice.chance(0.2) && { maxFailedIndexes: 5 }),
    };
    return this.#person.create(batches, { metadata: { name: this.#person.name("batch") }, spec });
  }
}
