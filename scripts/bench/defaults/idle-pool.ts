/** Measures kruntimes from the idle pool of an installed Runtime. */
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { until } from "#test/integration/support/until.ts";
import { podsWith, settle } from "../argo/comparison.ts";
import type { Target } from "../context.ts";
import { poll } from "../timing.ts";
import { type Sample, sample } from "./contest.ts";

const timeoutMs = 600_000;

export const podsOfRuntime = (name: string): string => `${labels.runtime}=${name}`;

/** Deletes all WorkflowRuns of the namespace, and waits for their Runs. */
export async function deleteRuns({ client, namespace }: Target): Promise<void> {
  const { items } = await client.of(workflowRuns).list({ namespace });
  for (const { metadata } of items) await ignoreNotFound(client.of(workflowRuns).delete(metadata));
  const areDeleted = async () => (await client.of(runs).list({ namespace, limit: 1 })).items.length === 0;
  await poll("the deletion of Runs", areDeleted, 500, timeoutMs);
}

/** Recreates the Runtime, which returns its pool to the minimum without waiting for the idle timeout. */
export async function resetPool(target: Target, { metadata, spec }: Runtime): Promise<void> {
  const api = target.client.of(runtimes);
  const ref = { namespace: target.namespace, name: metadata.name };
  await deleteRuns(target);
  await ignoreNotFound(api.delete(ref));
  const isDeleted = async () =>
    (await ignoreNotFound(api.get(ref))) === undefined &&
    (await podsWith(target, podsOfRuntime(ref.name))).length === 0;
  await poll(`the deletion of Runtime ${ref.name}`, isDeleted, 500, timeoutMs);
  // Helm recognizes its objects by their labels and annotations.
  await api.create({
    metadata: { ...ref, labels: metadata.labels ?? {}, annotations: metadata.annotations ?? {} },
    spec,
  });
  const minimum = spec.autoscaling?.minReplicas ?? spec.replicas;
  const isReady = ({ status }: Runtime) => status !== undefined && (status.readyReplicas ?? 0) === minimum;
  await until(target.client, runtimes, ref, isReady, timeoutMs);
  await settle();
}

/** @param work runs a workflow without deleting it, and returns its duration in seconds */
export async function* sampleTwice(
  target: Target,
  runtime: string,
  work: () => Promise<number>,
): AsyncIterable<Sample> {
  const selector = podsOfRuntime(runtime);
  yield { ...(await sample(target, "kruntimes from the idle pool", selector, work)), isBaseline: true };
  yield await sample(target, "kruntimes repeated at once", selector, work);
}
