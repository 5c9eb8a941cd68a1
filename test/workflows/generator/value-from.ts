import type { Dice } from "#test/simulation/dice.ts";
import { simulatedObjects } from "#test/simulation/references.ts";
import type { Program } from "./program.ts";

/** Lets some levels read their variable from a Secret or ConfigMap, which sometimes lacks the key. */
export function addValueFrom(dice: Dice, { run, workflows, actions }: Program): void {
  const jobs = [run, ...Object.values(workflows)].flatMap(({ jobs = {} }) => Object.values(jobs));
  const owners = [...jobs, ...Object.values(actions)];
  const steps = owners.flatMap(({ steps = [] }) => steps);
  for (const { env } of [...Object.values(workflows), ...owners, ...steps]) {
    if (env?.LEVEL === undefined || !dice.chance(0.25)) continue;
    const field = dice.pick(["secretKeyRef", "configMapKeyRef"]);
    const key = dice.pick([{ key: "first" }, { key: "second" }, { key: "missing", optional: true }]);
    env.LEVEL = { valueFrom: { [field]: { name: simulatedObjects.name, ...key } } };
  }
}
