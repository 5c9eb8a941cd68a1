import type { Workflow } from "#api/kinds/workflow.ts";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Schedule } from "#workflows/plain/triggers.ts";
import type { Dice } from "../dice.ts";
import type { World } from "../world.ts";
import { Person } from "./person.ts";

const minute = 60_000;

/** An entry has times only in the next few minutes, so that the simulation settles, and a later run cannot hide a lost one. */
export const horizonMinutes = 4;

/** Mean milliseconds between two user actions. */
const meanPauseMs = 25_000;

/** The time zones, with their offsets from UTC in minutes. */
const zones: Readonly<Record<string, number>> = { UTC: 0, "Asia/Kolkata": 330, "America/Phoenix": -420 };

export const entriesOf = ({ spec }: Workflow): Schedule[] => Object(spec.on).schedule ?? [];

/** The input `entry` stays the same through all edits. It tells the rules which entry the user means. Duplicates share it. */
export const entryKey = ({ inputs }: Pick<Schedule, "inputs">): string => String(inputs?.entry);

/** Generates an entry of `on.schedule` that can have every key. `now` is in milliseconds since the epoch. */
export function randomScheduleEntry(dice: Dice, key = "entry", now = 0): Schedule {
  const zone = dice.pick(Object.keys(zones));
  return {
    cron: randomCron(dice, zone, now),
    ...(zone !== "UTC" && { [dice.pick(["timeZone", "timezone"])]: zone }),
    ...(dice.chance(0.9) && { concurrencyPolicy: dice.weighted({ Allow: 1, Forbid: 4, Replace: 3 }) }),
    ...(dice.chance(0.25) && { startingDeadlineSeconds: dice.pick([15, 45, 200]) }),
    ...(dice.chance(0.2) && { suspend: dice.chance(0.5) }),
    ...(dice.chance(0.5) && { successfulJobsHistoryLimit: dice.int(0, 1) }),
    ...(dice.chance(0.5) && { failedJobsHistoryLimit: dice.int(0, 2) }),
    inputs: { entry: key, exit: dice.pick(["0", "0", "1"]), time: "${{ run.scheduled-time }}" },
  };
}

function randomCron(dice: Dice, zone: string, now: number): string {
  const local = new Date(now + ((zones[zone] ?? 0) + 1) * minute);
  const minutes = Array.from({ length: horizonMinutes }, (_, index) => Math.min(59, local.getUTCMinutes() + index));
  return `${[...new Set([dice.pick(minutes), ...dice.some(minutes, 0.6)])]} ${local.getUTCHours()} * * *`;
}

/** Makes one change to the entries. */
function edit(dice: Dice, entries: readonly Schedule[], newKey: string, now: number): Schedule[] {
  const insert = (entry: Schedule) => entries.toSpliced(dice.int(0, entries.length), 0, entry);
  if (entries.length === 0) return insert(randomScheduleEntry(dice, newKey, now));
  const chosen = dice.pick(entries);
  const isChosen = (entry: Schedule) => entryKey(entry) === entryKey(chosen);
  const change = (fields: Partial<Schedule>) =>
    entries.map((entry) => (isChosen(entry) ? { ...entry, ...fields } : entry));
  const cron = randomCron(dice, chosen.timeZone ?? chosen.timezone ?? "UTC", now);
  const inputs = { ...chosen.inputs, exit: chosen.inputs?.exit === "0" ? "1" : "0" };
  const additions = [insert(chosen), ...[1, 2].map(() => insert(randomScheduleEntry(dice, newKey, now)))];
  return dice.pick([
    ...(entries.length < 4 ? additions : []),
    entries.filter((entry) => !isChosen(entry)),
    entries.toReversed(),
    change({ cron }),
    change({ inputs }),
    change({ cron, inputs }).toReversed(),
    change({ suspend: !chosen.suspend }),
    change({ concurrencyPolicy: dice.pick(["Allow", "Forbid", "Replace"] as const) }),
  ]);
}

/** A run waits at a gate, so that it can overlap the next scheduled time without using capacity. */
function randomSpec(dice: Dice, runtime: string, schedule: readonly Schedule[]): Workflow["spec"] {
  const steps = [
    { name: "gate", suspend: { duration: `${dice.chance(0.25) ? 1 : dice.int(65, 130)}s` } },
    { name: "end", run: "sim exits ${{ inputs.exit }}" },
  ];
  const cleanup = [{ name: "clean", run: `sim lasts ${dice.pick([10, 20_000])}` }];
  return {
    on: { schedule },
    inputs: { entry: { default: "manual" }, exit: { default: "0" }, time: {} },
    ...(dice.chance(0.3) && { ttlSecondsAfterFinished: dice.pick([0, 30]) }),
    jobs: {
      work: { "runs-on": runtime, steps },
      cleanup: { "runs-on": runtime, needs: ["work"], if: "always()", steps: cleanup },
    },
  };
}

/**
 * Simulates a user who creates a scheduled Workflow, edits its entries, and deletes and retries its runs.
 * This user ignores the limit on user actions, so `--deeds 0` simulates only schedules.
 */
export async function useSchedules(world: World, runtime: string): Promise<void> {
  const person = new Person(world, "schedules");
  const { dice } = person;
  const name = "scheduled";
  const newEntry = () => randomScheduleEntry(dice, person.name("entry"), world.clock.now());
  const spec = randomSpec(dice, runtime, Array.from({ length: dice.int(1, 2) }, newEntry));
  await person.create(workflows, { metadata: { name }, spec });
  next();

  function next(): void {
    world.clock.after(dice.withMean(meanPauseMs), () => {
      if (world.faults.active) void act().then(next);
    });
  }

  async function act(): Promise<void> {
    const verb = dice.weighted({ edit: 4, delete: 1, retry: 2 });
    if (verb === "edit") return editSchedule();
    const run = person.any(
      workflowRuns,
      (each) => each.spec.workflowRef?.name === name && (verb === "delete" || hasEnded(each.status?.phase)),
    );
    if (run === undefined) return;
    if (verb === "delete") return person.delete(workflowRuns, run.metadata.name);
    const retry = { nodeFieldSelector: "job=work", restartSuccessful: true };
    await person.create(workflowActions, {
      metadata: { name: person.name("retry-scheduled") },
      spec: { workflowRef: { name: run.metadata.name }, action: "Retry", retry },
    });
  }

  async function editSchedule(): Promise<void> {
    const workflow = world.object(workflows, name);
    // If the controller saw a removal and an insertion together, it could not tell them from an edit.
    if (workflow === undefined || workflow.status?.observedGeneration !== workflow.metadata.generation) return;
    const schedule = edit(dice, entriesOf(workflow), person.name("entry"), world.clock.now());
    world.trace.add(`the schedule becomes ${JSON.stringify(schedule)}`);
    await person.patch(workflows, name, { spec: { on: { schedule } } });
  }
}
