/** The short runs that a schedule and a webhook start throughout the month. */
import { setTimeout } from "node:timers/promises";
import { expect } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { workflows } from "#api/resources.ts";
import type { Ledger } from "../ledger.ts";
import { signatureHeader } from "../signature.ts";
import { bashJob, type Jobs, log, type MonthFixture, onceEach } from "./fixture.ts";
import type { LostWork } from "./power-failure.ts";
import { polling } from "./run-history.ts";

interface Sender {
  /** Returns the number of deliveries. */
  stop(): Promise<number>;
}

const stepNames = ["extract", "transform", "load"];

/** Two steps share a file, and pass it to a second job. Their keys are `PREFIX/STEP`. */
function pipeline(ledger: Ledger, prefix: string): Jobs {
  function step(job: string, name: string, script: string): StepSpec {
    const record = ledger.record(`${prefix}/${name}`, `\${{ run.name }}/${job}`);
    return { name, run: `${script}\n${record}` };
  }

  const extract = step("prepare", "extract", "head -c 100000 /dev/urandom > raw");
  const transform = step("prepare", "transform", 'base64 raw > "$KRUNTIME_ARTIFACTS_DIR/data"');
  const load = step("publish", "load", "test $(base64 -d data | wc -c) = 100000");
  const artifacts = [{ from: "jobs.prepare.artifacts.data", path: "data" }];
  const retry: JobSpec["retry"] = { attempts: 2, reasons: ["PodLost"] };
  return {
    prepare: bashJob([extract, transform], { retry }),
    publish: bashJob([{ ...load, artifacts }], { needs: ["prepare"], retry }),
  };
}

/** Creates the Workflows `minutely` and `hook`. */
export async function createPipelines({ client, namespace, ledger }: MonthFixture): Promise<void> {
  await client.of(workflows).create({
    metadata: { namespace, name: "minutely" },
    spec: { on: { schedule: [{ cron: "* * * * *" }] }, jobs: pipeline(ledger, "schedule/${{ run.name }}") },
  });
  const webhook = { inputs: { n: "${{ body.n }}" }, key: "${{ body.n }}", duplicateWindow: "3m" };
  await client.of(workflows).create({
    metadata: { namespace, name: "hook" },
    spec: { inputs: { n: {} }, on: { webhook }, jobs: pipeline(ledger, "delivery/${{ inputs.n }}") },
  });
}

/** Returns the names of the scheduled runs that have executed a step. */
export function scheduledRuns(ledger: Ledger): string[] {
  const names = Object.keys(ledger.counts("schedule/")).map((key) => key.split("/")[1] ?? "");
  return [...new Set(names)];
}

/** Waits for `count` more scheduled runs, and calls `onPoll` repeatedly in the meantime. */
export async function waitForScheduledRuns(ledger: Ledger, count: number, onPoll?: () => unknown): Promise<void> {
  const target = scheduledRuns(ledger).length + count;
  async function poll(): Promise<number> {
    await onPoll?.();
    return scheduledRuns(ledger).length;
  }

  await expect.poll(poll, polling).toBeGreaterThanOrEqual(target);
}

/**
 * Checks that every delivery and every scheduled time ran once, apart from the attempts that the power failure
 * interrupted.
 */
export function expectPipelinesRanOnce({ ledger, history }: MonthFixture, deliveries: number, lost?: LostWork): void {
  // The jobs' `retry` must not hide a Pod that was lost in a drain or a rollout.
  expect.soft(history.repeatedJobs(), "repeated jobs").toEqual(lost?.jobs ?? []);

  function countWithoutLostAttempts(key: string): number {
    const executions = ledger.executions(key);
    return executions.filter(({ pod, job }) => !(lost?.pods.includes(pod) && lost.jobs.includes(job))).length;
  }

  function expectOnce(prefix: string, ids: readonly string[]): void {
    const counts = Object.keys(ledger.counts(prefix)).map((key) => [key, countWithoutLostAttempts(key)]);
    const keys = ids.flatMap((id) => stepNames.map((step) => `${prefix}${id}/${step}`));
    expect.soft(Object.fromEntries(counts)).toEqual(onceEach(keys));
  }

  const deliveryIds = Array.from({ length: deliveries }, (_, n) => String(n));
  expectOnce("delivery/", deliveryIds);
  expectOnce("schedule/", scheduledRuns(ledger));

  // The name of a scheduled run contains its time, in minutes since the epoch.
  const minutes = scheduledRuns(ledger).map((name) => Number(name.split("-")[1]));
  const consecutive = minutes.map((_, index) => Math.min(...minutes) + index);
  expect.soft(minutes.toSorted((a, b) => a - b)).toEqual(consecutive);
  log(`Checked ${minutes.length} scheduled times and ${deliveries} deliveries`);
}

/** Sends a signed delivery every 15 seconds, twice, and repeats each request until it is accepted. */
export function startSender(url: string, secret: string): Sender {
  const stopping = new AbortController();
  async function send(body: string): Promise<string> {
    const headers = { ...signatureHeader(secret, body), connection: "close" };
    return (await fetch(url, { method: "POST", body, headers, signal: AbortSignal.timeout(10_000) })).text();
  }

  async function sendAll(): Promise<number> {
    let count = 0;
    while (!stopping.signal.aborted) {
      const body = JSON.stringify({ n: count++ });
      const deliver = async () =>
        await expect.poll(() => send(body), { timeout: 120_000, interval: 1000 }).toMatch(/"(Started|Duplicate)"/);
      await Promise.all([deliver(), deliver(), setTimeout(15_000)]);
    }

    return count;
  }

  const sent = sendAll();
  sent.catch(() => {}); // `stop` reports the failure
  return {
    stop() {
      stopping.abort();
      return sent;
    },
  };
}
