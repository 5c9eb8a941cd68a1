/** Jobs that stay unfinished during maintenance, and then check the files of their earlier steps. */
import { expect } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import type { Ledger } from "../ledger.ts";
import { bashJob, type Jobs, type MonthFixture, onceEach } from "./fixture.ts";

/** Lets the jobs finish, and checks that each step ran once. */
type Finish = () => Promise<void>;

/**
 * Starts a run with the jobs `busy` and `gated`.
 *
 * @param length the number of busy steps. A single step waits without a limit, and several steps wait for up to 15
 * seconds each.
 */
export async function startLongJobs(fixture: MonthFixture, name: string, length: number): Promise<Finish> {
  const { ledger, history } = fixture;
  const jobs = { busy: busyJob(ledger, name, length), gated: gatedJob(ledger, name) };
  const finish = await runUntilGate(fixture, name, jobs);
  await history.waitFor(name, () => ledger.executions(`${name}/busy-0`).length > 0);
  return finish;
}

/** Starts a job that waits at a gate, and deletes its Pod, so that only the store has its files. */
export async function startSavedJob(fixture: MonthFixture, name: string): Promise<Finish> {
  const { client, namespace, ledger, history } = fixture;
  const finish = await runUntilGate(fixture, name, { gated: gatedJob(ledger, name) });
  const { pod } = ledger.executions(`${name}/plan`)[0] ?? expect.unreachable();
  await client.of(pods).delete({ namespace, name: pod });
  await history.waitFor(name, (status) => status?.jobs?.gated?.savedFiles);
  return finish;
}

async function runUntilGate(fixture: MonthFixture, name: string, jobs: Jobs): Promise<Finish> {
  const { client, namespace, shell, ledger, history } = fixture;
  await client.of(workflowRuns).create({ metadata: { namespace, name }, spec: { jobs } });
  await history.waitFor(name, (status) => status?.jobs?.gated?.phase === "Suspended");
  const keys = Object.values(jobs)
    .flatMap(({ steps = [] }) => steps)
    .filter((step) => step.run !== undefined)
    .map((step) => `${name}/${step.name}`);
  return async () => {
    ledger.release(name);
    await shell.run(`krt -n ${namespace} workflow resume ${name} --timeout 2m`);
    await history.waitForSuccess(name);
    expect.soft(ledger.counts(`${name}/`)).toEqual(onceEach(keys));
  };
}

function busyJob(ledger: Ledger, runName: string, length: number): JobSpec {
  const timeLimit = length > 1 ? " || ((SECONDS >= 15))" : "";
  const wait = `until ${ledger.isReleased(runName)}${timeLimit}; do sleep 1; done`;
  const steps = Array.from({ length }, (_, n) =>
    recordedStep(ledger, runName, `busy-${n}`, `${wait}; echo ${n} >> log`),
  );
  return bashJob([...steps, recordedStep(ledger, runName, "check", `seq 0 ${length - 1} | cmp - log`)]);
}

function gatedJob(ledger: Ledger, runName: string): JobSpec {
  return bashJob([
    recordedStep(ledger, runName, "plan", "echo plan > plan"),
    { name: "gate", suspend: {} },
    recordedStep(ledger, runName, "apply", "grep plan plan"),
  ]);
}

function recordedStep(ledger: Ledger, runName: string, name: string, script: string): StepSpec {
  return { name, run: `${ledger.record(`${runName}/${name}`)}\n${script}` };
}
