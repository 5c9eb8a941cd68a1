/** Checks that the objects of a namespace and the files in its store do not accumulate. */
import { expect } from "vitest";
import { kubectl } from "#test/cluster/support.ts";
import { log, type MonthFixture } from "./fixture.ts";
import { waitForScheduledRuns } from "./pipelines.ts";
import { polling } from "./run-history.ts";

/** A full period is longer than any data is kept. */
const fullPeriod = 8;

/** The number of scheduled runs in each period whose usage is compared. The schedule starts one run each minute. */
export const runsPerPeriod = Number(process.env.KRT_MONTH_PERIOD_MINUTES ?? fullPeriod);

const kinds = ["workflowruns", "runs", "persistentworkspaces", "controllerrevisions", "archivedworkflowruns"];

type Usage = Readonly<Record<string, number>>;

export async function expectSteadyUsage(fixture: MonthFixture): Promise<void> {
  const earlier = await meanUsage(fixture);
  const later = await meanUsage(fixture);
  console.table({ earlier, later });
  if (runsPerPeriod < fullPeriod) return log("Not comparing the usage, because it cannot level off in a short period");

  for (const [key, value] of Object.entries(later)) {
    expect.soft(value, `${key} level off`).toBeLessThanOrEqual(1.15 * (earlier[key] ?? 0) + 2);
  }
}

/** Finds a slow leak, which would pass {@link expectSteadyUsage}. The byte limit allows for a few metadata files. */
export async function waitUntilEmpty(namespace: string): Promise<void> {
  const noObjects = Object.fromEntries(kinds.map((kind) => [kind, 0]));
  const bytes = expect.toSatisfy((count) => count < 10_000);
  await expect.poll(() => usageOf(namespace), polling).toMatchObject({ ...noObjects, bytes });
}

async function meanUsage({ namespace, ledger }: MonthFixture): Promise<Usage> {
  const samples: Usage[] = [];
  await waitForScheduledRuns(ledger, runsPerPeriod, async () => samples.push(await usageOf(namespace)));
  const meanOf = (key: string) => samples.reduce((sum, usage) => sum + (usage[key] ?? 0), 0) / samples.length;
  return Object.fromEntries(Object.keys(samples[0] ?? {}).map((key) => [key, Math.round(meanOf(key))]));
}

/** Counts the objects of a namespace, and the files and bytes on the volume of its store. */
async function usageOf(namespace: string): Promise<Usage> {
  const linesOf = async (...args: string[]) => (await kubectl(["-n", namespace, ...args])).split("\n").filter(Boolean);
  const find = ["find", "/data", "-type", "f", "-printf", "%s\n"];
  const sizes = await linesOf("exec", "deploy/store-runtimes", "--", ...find);
  const usage: Record<string, number> = { files: sizes.length, bytes: sizes.reduce((sum, n) => sum + Number(n), 0) };
  for (const kind of kinds) usage[kind] = (await linesOf("get", kind, "-o", "name")).length;
  return usage;
}
