import { workflowActions, workflowRuns } from "#api/resources.ts";
import type { SimArchive } from "../sim-archive.ts";
import type { World } from "../world.ts";
import { randomRecovery } from "./actions.ts";
import { Person } from "./person.ts";

/** Retries archived runs, reuses their names and restarts the database, until the faults end. */
export function useArchive(world: World, archive: SimArchive): void {
  const person = new Person(world, "archive");
  const { dice } = person;

  async function act(): Promise<void> {
    if (archive.records.size === 0) return;
    const { workflowRun } = dice.pick([...archive.records.values()]);
    const { name, uid } = workflowRun.metadata;
    if (dice.chance(0.1) && world.object(workflowRuns, name) === undefined) {
      const jobs = { other: { "runs-on": "absent", steps: [{ name: "step1", run: "sim lasts 1" }] } };
      await person.create(workflowRuns, { metadata: { name }, spec: { jobs, timeout: "5s" } });
    }
    for (let count = dice.int(1, 2); count > 0; count--) {
      const spec = { workflowRef: { name, uid }, ...randomRecovery(person, workflowRun) };
      await person.create(workflowActions, { metadata: { name: person.name("again") }, spec });
    }
  }

  function next(): void {
    world.clock.after(dice.withMean(4000), () => {
      archive.isDown = world.faults.active && dice.chance(0.2);
      if (world.faults.active) void act().then(next);
    });
  }
  next();
}
