import { existsSync } from "node:fs";
import { expect } from "vitest";
import { archivedWorkflowRuns } from "#api/archive/api.ts";
import { isArchived } from "#api/archive/state.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import type { ArchiveRecord } from "#archive/port.ts";
import { createSummaryClient } from "#kube/client.ts";
import { type Client, pathOf } from "#kube/resource.ts";

const polling = { timeout: 900_000, interval: 1000 };

/** A cluster with an archive, frequent sweeps and the Runtime `bash`. */
export interface ArchivingCluster {
  readonly client: Client;
  readonly namespace: string;
  /** The root of the artifact store on this machine. */
  readonly storeDirectory: string;
}

/** Moves the namespace's only run to the archive, waits for a sweep of the store, and returns the run's record. */
export async function archiveAndSweep(
  { client, namespace, storeDirectory }: ArchivingCluster,
  name: string,
): Promise<ArchiveRecord> {
  const summaries = createSummaryClient(client.transport);
  await expect
    .poll(async () => isArchived(await summaries.of(workflowRuns).get({ name, namespace })), polling)
    .toBe(true);
  await client.of(workflowRuns).delete({ name, namespace });
  const lists = () =>
    Promise.all([
      client.of(runs).list({ namespace, limit: 1 }),
      summaries.of(workflowRuns).list({ namespace, limit: 1 }),
    ]);
  await expect.poll(async () => (await lists()).every(({ items }) => items.length === 0), polling).toBe(true);

  // This artifact is newer than the workflow's data, so its removal shows that a sweep has considered all of that data.
  const spec = { runtime: "bash", source: { inline: 'echo x > "$KRUNTIME_ARTIFACTS_DIR/x"' } };
  const { metadata } = await client.of(runs).create({ metadata: { name: "unreferenced", namespace }, spec });
  await expect.poll(async () => (await client.of(runs).get(metadata)).status?.phase, polling).toBe("Succeeded");
  const isStored = () => existsSync(`${storeDirectory}/runs/${metadata.uid}/artifacts/x`);
  expect(isStored()).toBe(true);
  await client.of(runs).delete(metadata);
  await expect.poll(isStored, polling).toBe(false);

  const path = pathOf(archivedWorkflowRuns, { name, namespace, subresource: "record" });
  return client.transport.request({ method: "GET", path });
}
