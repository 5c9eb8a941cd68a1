/**
 * An ordinary month in the store that scripts/install.sh creates, with all sizes divided by 1,024. The agent's own code
 * stores and sweeps the data. docs/operations/artifact-stores.md describes this month.
 */
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import { parse } from "yaml";
import { filesTarget, putSegment } from "#add-ons/batches/agent/batch-results.ts";
import { combine } from "#add-ons/batches/agent/combine.ts";
import { packIndexes } from "#api/batches/packed-indexes.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { batches, runtimes, workflowRuns } from "#api/resources.ts";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { controllerReference } from "#kube/builtin.ts";
import { sweepFullStore } from "#runtime/agent/storage/sweeper.ts";
import { collectArtifacts } from "#runtime/artifacts/collect.ts";
import { defaultArtifactLimits as limits } from "#stores/artifact-limits.ts";
import { isSourceEntry } from "#stores/location.ts";
import { only } from "#stores/streams.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { AgentFixture } from "#test/integration/support/agent-fixture.ts";
import { firstInstallationValues } from "#test/support/first-installation.ts";
import { parseDuration } from "#util/duration.ts";
import { timestamp } from "#util/time.ts";

const namespace = "default";
const hour = 3_600_000;
const scale = 1024;
const mebibyte = 1024 ** 2 / scale;

const valuesOf = (file: string) => parse(readFileSync(`charts/${file}.yaml`, "utf8"));
const { artifactRetention, logBudgetBytes } = firstInstallationValues().artifacts;
const retentionSeconds = (parseDuration(artifactRetention) ?? 0) / 1000;
const storeBytes =
  Number(/^(\d+)Gi$/.exec(valuesOf("kruntimes-runtimes/values").artifacts.size)?.[1]) * 1024 * mebibyte;
/** Logs, caches and installations may all have used up their budgets. */
const budgetBytes = logBudgetBytes / scale + 2 * 2048 * mebibyte;

const fixture = new AgentFixture();
const { client, clock, random, store } = fixture;
afterEach(() => fixture.crash());

async function collect(runUid: string, name: string, content: Buffer): Promise<Record<string, ArtifactRef>> {
  const now = () => clock.now();
  const files = new MemoryFiles({ root: "/out", now });
  await files.makeDirectory(`/out/${name}`);
  await files.writeFile(`/out/${name}/data`, content);
  const retention = { defaultSeconds: retentionSeconds, isAdjustable: false };
  const rules = name === gitSourceArtifact ? { isSource: true } : { retention };
  const request = { directory: "/out", runUid, runAttempt: 1, runtime: "bash", limits, now, ...rules };
  return Object.fromEntries((await collectArtifacts(files, store, request)).map((ref) => [ref.name, ref]));
}

async function runBatchJob(run: WorkflowRun, content: Buffer): Promise<Record<string, ArtifactRef>> {
  const api = client.of(batches);
  const created = await api.create({
    metadata: {
      name: run.metadata.name,
      namespace,
      ownerReferences: [controllerReference(workflowRuns, run)],
      annotations: { [annotations.runAttempt]: "1", [annotations.retentionSeconds]: String(retentionSeconds) },
    },
    spec: { runtime: "bash", completions: 1, source: { inline: "true" }, keepFiles: true, combine: true },
  });
  const batchUid = created.metadata.uid;
  const digest = `sha256:${createHash("sha256").update(content).digest("hex")}`;
  const files = [{ path: "data", sizeBytes: content.length, digest, segment: 0, offset: 0 }];
  const lines = Buffer.from(`${JSON.stringify({ index: 0, files })}\n`);
  await putSegment(store, batchUid, 0, { attempt: 1, succeeded: [0, 1], failed: [], lines });
  await store.put(filesTarget(batchUid, 0), only(content), { maxBytes: content.length });
  const recorded = { failed: "", segments: packIndexes([0, 1]) };
  const artifacts = await combine(store, {
    ...recorded,
    completions: 1,
    batchUid,
    number: 1,
    attempt: 1,
    limits,
    clock,
  });
  const ledger = { ...recorded, pending: "", chunks: [], nextChunk: 2, artifacts };
  const running = await api.update({ ...created, status: { phase: "Running" } }, "status");
  await api.update({ ...running, status: { phase: "Succeeded", ledger } }, "status");
  return Object.fromEntries(artifacts.map((ref) => [ref.name, { ...ref, runAttempt: 1, retentionSeconds }]));
}

async function runWorkflow(name: string, repository: Buffer, batchFiles: Buffer | undefined): Promise<void> {
  const api = client.of(workflowRuns);
  const spec = { jobs: { build: { "runs-on": "bash", steps: [{ run: "true" }] } } };
  const created = await api.create({ metadata: { name, namespace }, spec });
  const succeeded = (artifacts: Record<string, ArtifactRef>) => ({ phase: "Succeeded" as const, artifacts });
  const jobs = {
    source: succeeded(await collect(`${name}-fetch`, gitSourceArtifact, repository)),
    build: succeeded(await collect(`${name}-build`, "dist", randomBytes(5 * mebibyte))),
    ...(batchFiles && { nightly: succeeded(await runBatchJob(created, batchFiles)) }),
  };
  const running = await api.update({ ...created, status: { phase: "Running" } }, "status");
  await api.update({ ...running, status: { phase: "Failed", jobs, completionTime: timestamp(clock.now()) } }, "status");
}

async function usedBytes(isSelected = (_entry: string) => true): Promise<number> {
  let total = 0;
  for await (const { runUid, artifacts } of store.list()) {
    if (!isSelected(runUid)) continue;

    for (const name of artifacts) total += (await store.stat(store.locate({ runUid, name })))?.sizeBytes ?? 0;
  }

  return total;
}

test("a month of hourly runs on a 20 MiB repository, with a nightly batch job, fits the default store", async () => {
  const { metadata: runtime } = await client.of(runtimes).create({
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  const deps = { client, clock, random, store, logger, namespace, runtime, pod: "p", intervalMs: hour };
  const sweep = () => sweepFullStore(deps, new AbortController().signal);
  let repository = Buffer.alloc(0);
  for (let hours = 0; hours < 30 * 24; hours++) {
    if (hours % 8 === 0) repository = randomBytes(20 * mebibyte);

    await runWorkflow(`run-${hours}`, repository, hours % 24 === 0 ? randomBytes(200 * mebibyte) : undefined);
    clock.advance(hour);
    // The use only grows from day to day, so the last day is the fullest. It ends with a whole day without a sweep.
    if (hours === 29 * 24 - 1) await sweep();
  }

  expect(await usedBytes()).toBeLessThan(storeBytes - budgetBytes);
  expect(await usedBytes(isSourceEntry)).toBeGreaterThan(90 * 20 * mebibyte);

  // The last run alone keeps its commit.
  for (let hours = 0; hours < 30 * 24 - 1; hours++)
    await client.of(workflowRuns).delete({ name: `run-${hours}`, namespace });
  clock.advance(hour);
  await sweep();
  expect(Math.round((await usedBytes(isSourceEntry)) / (20 * mebibyte))).toBe(1);
});
