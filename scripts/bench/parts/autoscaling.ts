import { writeFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { labels } from "#api/labels.ts";
import { runs, runtimes } from "#api/resources.ts";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { createInformer } from "#kube/informer.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";
import { until } from "#test/integration/support/until.ts";
import { podStartMs, replayBursts } from "../autoscaling/bursts.ts";
import { plot } from "../autoscaling/plot.ts";
import { follower, poolOf, timesTo } from "../pool.ts";
import type { Site } from "../site.ts";
import type { Table } from "../table.ts";
import { percentile } from "../timing.ts";

const timeoutMs = 180_000;

/** The kubelet checks containers once per second. Without a pause, each sample would start at the same point in that cycle. */
const randomPause = () => setTimeout(1000 * random.next());

const agentOf = ({ status }: Pod) => status?.initContainerStatuses?.find(({ name }) => name === podContainers.agent);

/** The stages of a Pod's start, as its status reports them. */
const stages: Readonly<Record<string, (pod: Pod) => boolean>> = {
  "Pod created": () => true,
  "agent started": (pod) => agentOf(pod)?.state?.running !== undefined,
  "agent ready": (pod) => agentOf(pod)?.ready === true,
};

/** Measures a Run on a Runtime that has no Pods. */
export async function coldStart(site: Site, table: Table, repeats: number): Promise<void> {
  const { client, namespace } = site;
  using stream = await follower(site, runs);
  using watches = new DisposableStack();
  const { signal } = watches.adopt(new AbortController(), (ending) => ending.abort());
  const informer = createInformer(client, pods, { clock, random, logger, namespace });
  informer.start(signal);
  await informer.whenSynced(signal);

  for (let n = 0; n < repeats; n++) {
    const name = `cold-${n}`;
    await using _pool = await poolOf(site, name, 2, 0);
    await client.of(runtimes).patch({ name, namespace }, { spec: { autoscaling: { maxReplicas: 1 } } });
    await until(client, runtimes, { name, namespace }, ({ status }) => status?.observedGeneration === 2, timeoutMs);
    await randomPause();
    const reached = new Map<string, number>();
    const begun = performance.now();
    const stop = informer.onChange((_, pod) => {
      for (const [stage, holds] of Object.entries(stages)) {
        if (pod?.metadata.labels?.[labels.runtime] === name && !reached.has(stage) && holds(pod))
          reached.set(stage, performance.now() - begun);
      }
    });
    const seen = await stream.create({ runtime: name, source: { inline: "true" } });
    stop();
    for (const [stage, ms] of reached) {
      table.add(`from zero: Run created to ${stage}, ms`, ms, { budget: stage === "Pod created" ? "250" : undefined });
    }
    table.add("from zero: Run created to Running, ms", timesTo("Running", [seen])[0] ?? Number.NaN, {
      // A local cluster can run only Runtime Pods, so it has no baseline.
      ...(site.kubeconfig === undefined && { floor: await barePodMs(site, `bare-${n}`), budget: "floor + 1000" }),
    });
  }
}

/** Returns the milliseconds that a Pod with only the Runtime's image needs to start. */
async function barePodMs({ client, namespace, image }: Site, name: string): Promise<number> {
  const metadata = { name, namespace };
  const containers = [{ name: "bare", image, imagePullPolicy: "IfNotPresent", command: ["sleep", "600"] }];
  await randomPause();
  const begun = performance.now();
  await client.of(pods).create({ metadata, spec: { containers, terminationGracePeriodSeconds: 0 } });
  await until(client, pods, metadata, ({ status }) => status?.phase === "Running", timeoutMs);
  const ms = performance.now() - begun;
  await client.of(pods).delete(metadata);
  return ms;
}

/** Measures the cost and the waiting time on a bursty trace, and redraws the plot in the manual. */
export async function bursts(table: Table): Promise<void> {
  const replay = await replayBursts();
  const { samples, waits, peakPods } = replay;
  const podSeconds = samples.reduce((sum, { pods }) => sum + pods, 0);
  table.add("bursts: Runs", waits.length);
  table.add("bursts: Pods in a pool sized for the peak", peakPods);
  table.add("bursts: Pod-seconds, % of that pool", (100 * podSeconds) / (peakPods * samples.length), { budget: "30" });
  table.add("bursts: p95 waiting time, ms", percentile(waits, 0.95), { budget: `${podStartMs} (one Pod start)` });
  await writeFile(new URL("../../../docs/operations/autoscaling.svg", import.meta.url), plot(replay));
}
