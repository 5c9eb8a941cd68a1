/** The helpers that the phases of test/extended/cluster/month.test.ts share. */
import { inspect } from "node:util";
import { expect } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { Client } from "#kube/resource.ts";
import type { Ledger } from "../ledger.ts";
import type { PageShell } from "../task-page.ts";
import type { RunHistory } from "./run-history.ts";

export interface MonthFixture {
  readonly client: Client;
  readonly namespace: string;
  /** Runs one script at a time. */
  readonly shell: PageShell;
  readonly ledger: Ledger;
  readonly history: RunHistory;
}

export type Jobs = Record<string, JobSpec>;

export const bashJob = (steps: StepSpec[], fields: Partial<JobSpec> = {}): JobSpec => ({
  "runs-on": "bash",
  steps,
  ...fields,
});

/** Returns the ledger's counts for keys that each ran once. */
export const onceEach = (keys: readonly string[]): Record<string, number> =>
  Object.fromEntries(keys.map((key) => [key, 1]));

export function log(message: string): void {
  console.log(`${new Date().toISOString()} ${message}`);
}

/** Runs a phase that the later phases do not need. An error fails the test, but does not end it. */
export async function softPhase<T>(title: string, work: () => Promise<T>): Promise<T | undefined> {
  log(title);
  try {
    return await work();
  } catch (error) {
    log(`${title} failed: ${inspect(error)}`);
    expect.soft(error, title).toBeUndefined();
    return undefined;
  }
}
