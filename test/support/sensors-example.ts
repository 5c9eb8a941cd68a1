/** Performs the commands of examples/sensors. Before each action, the run leaves the cluster and the store is swept. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { expect } from "vitest";
import { archivedWorkflowRuns } from "#api/archive-api.ts";
import { isArchived } from "#api/archive-state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import type { ArchiveRecord } from "#archive/port.ts";
import { createSummaryClient } from "#kube/client.ts";
import { type Client, pathOf } from "#kube/resource.ts";

export const sensorsManifest = "examples/sensors/workflow.yaml";
const data = "examples/sensors/data";
const name = "today";
const polling = { timeout: 900_000, interval: 1000 };

/** A cluster with an archive, frequent sweeps, the Runtime `bash` and the example's Workflows. */
export interface SensorsFixture {
  readonly client: Client;
  readonly namespace: string;
  /** The path to which the report is downloaded. */
  readonly report: string;
  krt(args: readonly string[]): Promise<{ readonly code: number }>;
  /** The root of the artifact store on this machine. */
  readonly storeDirectory: string;
}

export async function followSensorsExample(fixture: SensorsFixture): Promise<void> {
  async function krt(...args: string[]): Promise<void> {
    const result = await fixture.krt([...args, "-n", fixture.namespace]);
    expect(result.code, JSON.stringify(result)).toBe(0);
  }

  await krt("workflow", "run", "sensors", "--name", name, "--upload", `data=${data}`);
  const first = await archiveAndSweep(fixture);
  expect(failedJobs(first)).toEqual(["each", "each.137", "each.42"]);
  expect(first.calledRuns).toHaveLength(200);
  expect(mostAtOnce(first.calledRuns)).toBe(4);

  await krt("workflow", "retry", name);
  const second = await archiveAndSweep(fixture);
  expect(failedJobs(second)).toEqual(["each", "each.137"]);
  expect(jobsRunBetween(first, second)).toEqual(["convert", "convert"]);

  await krt("workflow", "skip", name, "--job", "each.137", "--message", "The sensor is broken");
  const third = await archiveAndSweep(fixture);
  expect(jobsRunBetween(second, third)).toEqual(["report"]);
  const { phase, outputs } = third.workflowRun.status ?? {};
  expect({ phase, outputs }).toEqual({ phase: "Succeeded", outputs: { summary: "199 of 200 sensors, up to 31 C" } });

  await krt("artifact", "download", name, "report", "--to", fixture.report);
  const readings = [...(await readFile(`${data}/readings.csv`, "utf8")).matchAll(/^(\d+),(\d+)$/gm)];
  const rows = readings.map(([, id, fahrenheit]) => `${id},${Math.trunc(((Number(fahrenheit) - 32) * 5) / 9)}\n`);
  expect(await readFile(fixture.report, "utf8")).toBe(rows.join(""));
}

async function archiveAndSweep({ client, namespace, storeDirectory }: SensorsFixture): Promise<ArchiveRecord> {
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

const failedJobs = ({ workflowRun }: ArchiveRecord): string[] =>
  Object.entries(workflowRun.status?.jobs ?? {})
    .flatMap(([id, { phase }]) => (phase === "Failed" ? id : []))
    .sort();

function jobsRunBetween(before: ArchiveRecord, after: ArchiveRecord) {
  const old = new Set(before.runs.map(({ metadata }) => metadata.uid));
  return after.runs.flatMap(({ metadata }) => (old.has(metadata.uid) ? [] : metadata.labels?.[labels.job]));
}

function mostAtOnce(calls: readonly WorkflowRun[]): number {
  const spans = calls.map(({ status }) => ({
    start: Date.parse(status?.startTime ?? ""),
    end: Date.parse(status?.completionTime ?? ""),
  }));
  return Math.max(...spans.map((at) => spans.filter(({ start, end }) => start <= at.start && at.start < end).length));
}
