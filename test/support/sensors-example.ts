/** Performs the commands of examples/sensors. Before each action, the run leaves the cluster and the store is swept. */
import { readFile } from "node:fs/promises";
import { expect } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { ArchiveRecord } from "#archive/port.ts";
import { type ArchivingCluster, archiveAndSweep } from "./archive-and-sweep.ts";

export const sensorsManifest = "examples/sensors/workflow.yaml";
const data = "examples/sensors/data";
const name = "today";

/** A cluster that also has the example's Workflows. */
export interface SensorsFixture extends ArchivingCluster {
  /** The path to which the report is downloaded. */
  readonly report: string;
  krt(args: readonly string[]): Promise<{ readonly code: number }>;
}

export async function followSensorsExample(fixture: SensorsFixture): Promise<void> {
  async function krt(...args: string[]): Promise<void> {
    const result = await fixture.krt([...args, "-n", fixture.namespace]);
    expect(result.code, JSON.stringify(result)).toBe(0);
  }

  await krt("workflow", "run", "sensors", "--name", name, "--upload", `data=${data}`);
  const first = await archiveAndSweep(fixture, name);
  expect(failedJobs(first)).toEqual(["each", "each.137", "each.42"]);
  expect(first.calledRuns).toHaveLength(200);
  expect(mostAtOnce(first.calledRuns)).toBe(4);

  await krt("workflow", "retry", name);
  const second = await archiveAndSweep(fixture, name);
  expect(failedJobs(second)).toEqual(["each", "each.137"]);
  expect(jobsRunBetween(first, second)).toEqual(["convert", "convert"]);

  await krt("workflow", "skip", name, "--job", "each.137", "--message", "The sensor is broken");
  const third = await archiveAndSweep(fixture, name);
  expect(jobsRunBetween(second, third)).toEqual(["report"]);
  const { phase, outputs } = third.workflowRun.status ?? {};
  expect({ phase, outputs }).toEqual({ phase: "Succeeded", outputs: { summary: "199 of 200 sensors, up to 31 C" } });

  await krt("artifact", "download", name, "report", "--to", fixture.report);
  const readings = [...(await readFile(`${data}/readings.csv`, "utf8")).matchAll(/^(\d+),(\d+)$/gm)];
  const rows = readings.map(([, id, fahrenheit]) => `${id},${Math.trunc(((Number(fahrenheit) - 32) * 5) / 9)}\n`);
  expect(await readFile(fixture.report, "utf8")).toBe(rows.join(""));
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
