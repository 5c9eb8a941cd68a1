/** Jobs that are in the middle of their steps, and jobs that wait for their slots, during an upgrade. */
import { expect } from "vitest";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { bashRuntime, readyRuntime } from "#test/cluster/platform.ts";
import { until } from "#test/cluster/support.ts";
import type { Ledger } from "./ledger.ts";

const polling = { timeout: 120_000, interval: 500 };
const runtime = "queue";
const instances = { started: [1, 2], queued: [1, 2, 3, 4, 5, 6] };

/**
 * Returns a function that lets the jobs finish, and checks that each step ran once, with the files of the earlier
 * steps.
 */
export async function startQueuedJobs(client: Client, namespace: string, ledger: Ledger): Promise<() => Promise<void>> {
  const scripts = {
    before: "echo 1 >>log",
    during: `until ${ledger.isReleased(runtime)}; do sleep 1; done; echo 2 >>log`,
    after: "seq 2 | cmp - log",
  };
  async function start(name: keyof typeof instances): Promise<void> {
    const steps = Object.entries(scripts).map(([step, script]) => ({
      name: step,
      run: `${ledger.record(`${name}/${step}/\${{ matrix.n }}`)}\n${script}`,
    }));
    const work = { "runs-on": runtime, strategy: { matrix: { n: instances[name] } }, steps };
    await client.of(workflowRuns).create({ metadata: { namespace, name }, spec: { jobs: { work } } });
  }

  const slots = instances.started.length;
  await readyRuntime(client, bashRuntime(namespace, { capacity: { resources: { runs: slots } } }, runtime));
  await start("started");
  await expect.poll(() => Object.keys(ledger.counts("started/during/")), polling).toHaveLength(slots);
  await start("queued");
  const selection = { namespace, labelSelector: `${labels.workflowRun}=queued` };
  await expect.poll(async () => (await client.of(runs).list(selection)).items.length, polling).toBeGreaterThan(0);
  expect(ledger.counts("queued/")).toEqual({});

  return async () => {
    ledger.release(runtime);
    for (const [name, numbers] of Object.entries(instances)) {
      const { status } = await until(client, workflowRuns, { namespace, name }, (run) => !!run.status?.completionTime);
      expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");
      const once = Object.keys(scripts).flatMap((step) => numbers.map((n) => [`${name}/${step}/${n}`, 1]));
      expect(ledger.counts(`${name}/`)).toEqual(Object.fromEntries(once));
    }
  };
}
