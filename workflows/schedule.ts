/** The times of `on.schedule`; milliseconds since the epoch. */
import { Cron } from "croner";
import { invalid } from "#api/validation/rule.ts";
import { type FieldError, under } from "./field-error.ts";
import { type InputPlan, inputValues } from "./inputs.ts";
import type { Schedule } from "./plain/triggers.ts";

const minute = 60_000;

/** The first time after that one; undefined when none comes. @throws when {@link scheduleErrors} has some */
export function nextTime({ cron, timezone = "UTC", timeZone = timezone }: Schedule, after: number): number | undefined {
  // With a colon the library would read a date.
  if (cron.includes(":")) throw new RangeError("it has a colon");
  const times = new Cron(cron, { timezone: timeZone, mode: "5-part" });
  // In the hour that comes twice in autumn it answers with times of the first one.
  for (let from = after; ; from += minute) {
    const next = times.nextRun(new Date(from))?.getTime();
    if (next === undefined || next > after) return next;
  }
}

/** Of the times after `since` up to `now` the last one, unless it is too late for that: a CronJob makes up for no more either. */
export function dueTime(schedule: Schedule, since: number, now: number): number | undefined {
  const { startingDeadlineSeconds = Number.POSITIVE_INFINITY } = schedule;
  let due: number | undefined;
  // By halving: a year has half a million minutes.
  for (let [low, high] = [Math.max(since, now - startingDeadlineSeconds * 1000), now]; low < high; ) {
    const from = due === undefined || high - low <= minute ? low : Math.floor((low + high) / 2);
    const next = nextTime(schedule, from);
    if (next === undefined || next > now) high = from;
    else [due, low] = [next, next];
  }
  return due;
}

/** What keeps an entry from ever starting a run. */
export function scheduleErrors(
  schedule: Schedule,
  inputs: ReadonlyMap<string, InputPlan>,
  path: string,
): readonly FieldError[] {
  const comes = (tried: Schedule) => {
    try {
      return nextTime(tried, 0) !== undefined;
    } catch {
      return false;
    }
  };
  if (!comes({ cron: schedule.cron })) {
    return [
      invalid(
        under(path, "cron"),
        "this time never comes",
        "Write minute, hour, day, month and weekday, e.g. 30 5 * * 1-5.",
      ),
    ];
  }
  if (!comes(schedule))
    return [invalid(under(path, "timeZone"), "there is no such time zone", "Write a name like Europe/Berlin.")];
  const values = inputValues(inputs, schedule.inputs ?? {}, "the Workflow", under(path, "inputs"));
  return values.ok ? [] : values.errors;
}
