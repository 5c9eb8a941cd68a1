import { printable } from "#sdk/text.ts";
import type { Schedule } from "#workflows/plain/triggers.ts";

/** Returns the suffix that distinguishes a schedule entry from the other entries with the same cron expression. */
export function distinguishingInputs(entry: Schedule, all: readonly Schedule[]): string {
  const inputs = Object.entries(entry.inputs ?? {}).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  const isAmbiguous = all.filter(({ cron }) => cron === entry.cron).length > 1;
  return isAmbiguous && inputs.length > 0 ? printable(` with ${inputs.join(", ")}`) : "";
}
