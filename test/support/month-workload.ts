/** The work that a team leaves alone in test/extended/cluster/month.test.ts. Every step records itself in a ledger. */
import { setTimeout } from "node:timers/promises";
import { expect } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Ledger } from "./ledger.ts";
import { signatureHeader } from "./signature.ts";

type Jobs = Record<string, JobSpec>;

const job = (steps: NonNullable<JobSpec["steps"]>, more: Partial<JobSpec> = {}): JobSpec => ({
  "runs-on": "bash",
  steps,
  ...more,
});

export const pipelineSteps = ["extract", "transform", "load"];

/** Two steps share a file, and pass it to a second job. Their keys are `PREFIX/STEP`. */
export function pipeline(ledger: Ledger, prefix: string): Jobs {
  const step = (name: string, run: string) => ({ name, run: `${run}\n${ledger.record(`${prefix}/${name}`)}` });
  const artifacts = [{ from: "jobs.prepare.artifacts.data", path: "data" }];
  return {
    prepare: job([
      step("extract", "head -c 100000 /dev/urandom > raw"),
      step("transform", 'base64 raw > "$KRUNTIME_ARTIFACTS_DIR/data"'),
    ]),
    publish: job([{ ...step("load", "test $(base64 -d data | wc -c) = 100000"), artifacts }], { needs: ["prepare"] }),
  };
}

/**
 * One job that is busy until its name is released, and one that waits at a gate. Both check the files of their earlier steps.
 *
 * @param length the number of busy steps. A single step waits without a limit, and several steps wait for up to 15 seconds each.
 */
export function longJobs(ledger: Ledger, name: string, length: number): { jobs: Jobs; keys: string[] } {
  const keys: string[] = [];
  function step(id: string, run: string) {
    keys.push(`${name}/${id}`);
    return { name: id, run: `${ledger.record(`${name}/${id}`)}\n${run}` };
  }
  const wait = `until ${ledger.isReleased(name)}${length > 1 ? " || ((SECONDS >= 15))" : ""}; do sleep 1; done`;
  const busy = Array.from({ length }, (_, n) => step(`busy-${n}`, `${wait}; echo ${n} >> log`));
  const jobs = {
    busy: job([...busy, step("check", `seq 0 ${length - 1} | cmp - log`)]),
    gated: job([step("plan", "echo plan > plan"), { name: "gate", suspend: {} }, step("apply", "grep plan plan")]),
  };
  return { jobs, keys };
}

/** Sends a signed delivery every 15 seconds, twice, and repeats each request until it is accepted. */
export function startSender(url: string, secret: string): { stop(): Promise<number> } {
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
