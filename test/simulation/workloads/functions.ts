import { demandRef } from "#api/functions/demand.ts";
import type { FunctionSpec, FunctionTemplate } from "#api/kinds/function.ts";
import { labels } from "#api/labels.ts";
import { functions, runs, runtimes } from "#api/resources.ts";
import { configMaps } from "#kube/builtin.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { timestamp } from "#util/time.ts";
import type { World } from "../world.ts";
import { Person } from "./person.ts";
import { changePool, createClaim, createPool, scalePool } from "./pools.ts";

const runtime = "large";
const names = ["alpha", "beta"];
const meanPauseMs = 3000;

/** The user actions, with their relative frequencies. */
const deeds = { deploy: 8, scale: 3, call: 6, delete: 1, deleteReplica: 1, changePool: 1.5, scalePool: 1 } as const;

/** Returns a template whose replicas load in the given time. Without a time, they fail to load. */
export function templateOf(runtime: string, version: string, loadMs?: number): FunctionTemplate {
  const script = loadMs === undefined ? "sim lasts 200\nsim exits 2" : `sim serves ${loadMs}`;
  const source = { inline: `# ${version}\n${script}`, inlinePath: "greet.sh" };
  return { spec: { runtime, source, mode: { function: { handler: "greet.handle" } } } };
}

/** Reports calls in flight by Function UID, as a router does. */
export async function reportCalls({ user, clock }: World, calls: Record<string, number>): Promise<void> {
  const data = { router: JSON.stringify({ time: timestamp(clock.now()), calls }) };
  try {
    await user.of(configMaps).create({ metadata: demandRef(), data });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
    await user.of(configMaps).patch(demandRef(), { data });
  }
}

/** Simulates the users who deploy, scale and call Functions. */
export class FunctionWorkload {
  readonly #person: Person;
  readonly #limit: number;
  done = 0;

  /** @param limit the number of actions after which the users stop, used to shrink a failing seed */
  constructor(world: World, limit: number) {
    this.#person = new Person(world, "function users");
    this.#limit = limit;
  }

  async begin(): Promise<void> {
    await createClaim(this.#person);
    await createPool(this.#person, runtime);
    for (const name of names) await this.#deploy(name);
    this.#next();
  }

  /** Gives the Runtime enough Pods for all replicas. */
  async end(): Promise<void> {
    await this.#person.patch(runtimes, runtime, { spec: { replicas: 3 } });
  }

  #next(): void {
    const { world, dice } = this.#person;
    world.clock.after(dice.withMean(meanPauseMs), () => {
      if (!world.faults.active || this.done >= this.#limit) return;
      this.done++;
      void this.#do(dice.weighted(deeds), dice.pick(names)).then(() => this.#next());
    });
  }

  async #do(deed: keyof typeof deeds, name: string): Promise<void> {
    const person = this.#person;
    const { world, dice } = person;
    switch (deed) {
      case "deploy":
        return this.#deploy(name);
      case "scale":
        return person.patch(functions, name, { spec: { replicas: dice.int(0, 3) } });
      case "call":
        return reportCalls(
          world,
          Object.fromEntries(world.objects(functions).map((one) => [one.metadata.uid, dice.int(0, 12)])),
        );
      case "delete":
        return person.delete(functions, name);
      case "deleteReplica": {
        const replica = person.any(runs, ({ metadata }) => metadata.labels?.[labels.function] === name);
        return replica && person.delete(runs, replica.metadata.name);
      }
      case "changePool":
        return changePool(person);
      case "scalePool":
        return scalePool(person);
      default:
        deed satisfies never;
    }
  }

  /** There are few versions, so that some deployments are rollbacks. Version 0 is broken. */
  async #deploy(name: string): Promise<void> {
    const { world, dice } = this.#person;
    const version = dice.int(0, 4);
    const template = templateOf(runtime, `version ${version}`, version === 0 ? undefined : version * 500);
    if (world.object(functions, name) !== undefined) return this.#person.patch(functions, name, { spec: { template } });
    const size: Partial<FunctionSpec> =
      name === "alpha" ? { replicas: 2 } : { replicas: 0, autoscaling: { maxReplicas: 3, idleTimeout: "10s" } };
    return this.#person.create(functions, { metadata: { name }, spec: { ...size, revisionHistoryLimit: 1, template } });
  }
}
