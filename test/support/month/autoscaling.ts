/** Checks that the pools of a new installation follow the demand. */
import { expect } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { podsOf } from "#test/cluster/platform.ts";
import { bashJob, log, type MonthFixture, onceEach } from "./fixture.ts";
import { polling } from "./run-history.ts";

const name = "burst";
/** As in the values of the chart. */
const slotsPerPod = 4;

export async function poolOf({ client, namespace }: MonthFixture, runtime: string): Promise<string[]> {
  return (await podsOf(client, namespace, runtime)).map(({ metadata }) => metadata.name);
}

/** Starts jobs that need two more Pods than the pool has. No job ends until all of them have started. */
export async function runBurst(fixture: MonthFixture): Promise<void> {
  const { client, namespace, ledger, history } = fixture;
  const earlierPods = await poolOf(fixture, "bash");
  const instances = Array.from({ length: slotsPerPod * (earlierPods.length + 2) }, (_, n) => n);
  const keys = instances.map((n) => `${name}/${n}`);
  const run = `${ledger.record(`${name}/\${{ matrix.n }}`)}\nuntil ${ledger.isReleased(name)}; do sleep 2; done`;
  const jobs = { work: bashJob([{ run }], { strategy: { matrix: { n: instances } } }) };

  await client.of(workflowRuns).create({ metadata: { namespace, name }, spec: { jobs } });
  try {
    await history.waitFor(name, () => Object.keys(ledger.counts(`${name}/`)).length === keys.length);
  } finally {
    ledger.release(name);
  }

  await history.waitForSuccess(name);

  expect.soft(ledger.counts(`${name}/`)).toEqual(onceEach(keys));
  const usedPods = new Set(keys.flatMap((key) => ledger.executions(key)).map(({ pod }) => pod));
  log(`The pool had ${earlierPods.length} Pods, and the burst ran on ${usedPods.size}`);
  expect.soft(usedPods.size, "Pods that ran the burst").toBeGreaterThanOrEqual(earlierPods.length + 2);
}

export async function waitForIdlePools(fixture: MonthFixture): Promise<void> {
  for (const runtime of ["bash", "python"]) await expect.poll(() => poolOf(fixture, runtime), polling).toHaveLength(1);
}
