/**
 * Retries a matrix with successive sets of values. Checks which instances are kept, which run, and that no history is
 * lost.
 */

import fc from "fast-check";
import { expect, test } from "vitest";
import { type JobStatus, maxJobAttempts } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import { timestamp } from "#util/time.ts";
import { reopenJobs } from "#workflows/actions/reopen.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { retrySet } from "#workflows/retry/retry-set.ts";

const compiled = compileWorkflow(
  {
    inputs: { list: {} },
    jobs: {
      m: {
        "runs-on": "bash",
        strategy: { matrix: { n: "${{ fromJSON(inputs.list) }}" } },
        steps: [{ name: "s", run: "true" }],
      },
    },
  },
  { path: "spec" },
);

const letters = fc.uniqueArray(fc.constantFrom("a", "b", "c", "d", "e"), { minLength: 1, maxLength: 5 });
/**
 * The values of a matrix, the outcome of each instance, and how often it retries first. A skipped instance never runs.
 */
const round = fc.record({
  list: letters,
  ends: fc.array(fc.constantFrom("Succeeded", "Failed", "Skipped"), { minLength: 5, maxLength: 5 }),
  repeats: fc.nat(2),
});

/** The history of each value, as an ordered list of `number phase`. */
type History = Map<unknown, string[]>;

/** The labels of a Run or a workspace, and the value of the instance that created it. */
interface Child {
  readonly id: string;
  readonly attempt: number;
  readonly value: unknown;
}

test("instances are identified by their values across any sequence of Retries", () => {
  if (!compiled.ok) throw new Error("it does not compile");

  fc.assert(
    fc.property(fc.array(round, { minLength: 2, maxLength: 6 }), ([first, ...rounds]) => {
      if (first === undefined) return;

      const children: Child[] = [];
      const history: History = new Map();
      let jobs: Record<string, JobStatus> = { m: { phase: "Running", instances: first.list.length } };
      for (const [index, n] of first.list.entries()) jobs[`m.${index}`] = { phase: "Waiting", matrix: { n } };
      run(jobs, first.ends, first.repeats, children, history);
      for (const [index, { list, ends, repeats }] of rounds.entries()) {
        const values = { inputs: { list: JSON.stringify(list) }, run: {} };
        const choice = { restartSuccessful: false, changed: new Set(["list"]), values };
        const chosen = retrySet(compiled.plan, jobs, choice);
        if (!chosen.ok) throw new Error(chosen.message);

        const before = structuredClone(jobs);
        jobs = reopenJobs(jobs, chosen.set, index + 2, index * 1000, compiled);
        // Like the run, the job has the start time of this attempt.
        if (chosen.set.size > 0) expect(jobs.m?.startTime).toBe(timestamp(index * 1000));

        expect(Object.keys(jobs).sort()).toEqual(["m", ...list.map((_, at) => `m.${at}`)].sort());
        expect(list.map((_, at) => jobs[`m.${at}`]?.matrix?.n)).toEqual(list);
        for (const status of instancesOf(jobs)) {
          const old = instancesOf(before).find(({ matrix }) => matrix?.n === status.matrix?.n);
          if (old?.phase === "Succeeded") expect(withoutFormerIds(status)).toBe(withoutFormerIds(old));
          else expect(status).toMatchObject({ phase: "Waiting", opened: { runAttempt: index + 2 } });
        }

        run(jobs, ends, repeats, children, history);
        expectOwnChildren(jobs, children);
        expect(recordedHistory(jobs)).toEqual(new Map([...history].filter(([, reported]) => reported.length > 0)));
      }
    }),
  );
});

const instancesOf = ({ m: _, ...instances }: Record<string, JobStatus>): JobStatus[] => Object.values(instances);

const withoutFormerIds = (status: JobStatus): string =>
  JSON.stringify(status, (key, value) => (key === "formerId" ? undefined : value));

/** Checks that the children of every recorded attempt lead to the instance that created them. */
function expectOwnChildren(jobs: Record<string, JobStatus>, children: readonly Child[]): void {
  const jobIdOf = jobIdFinder(jobs);
  for (const { id, attempt, value } of children) {
    const creator = instancesOf(jobs).find(({ matrix }) => matrix?.n === value);
    if (creator?.attempt !== attempt && !creator?.attempts?.some(({ number }) => number === attempt)) continue;

    const metadata = { labels: { [labels.job]: id, [labels.attempt]: String(attempt) } };
    expect(jobs[jobIdOf({ metadata })]).toBe(creator);
  }
}

/** Runs every waiting instance, retries it the given number of times, and ends it. */
function run(
  jobs: Record<string, JobStatus>,
  ends: readonly ("Succeeded" | "Failed" | "Skipped")[],
  repeats: number,
  children: Child[],
  history: History,
): void {
  for (const [index, [id, job]] of Object.entries(jobs).entries()) {
    if (job.phase !== "Waiting") continue;

    const reported = history.get(job.matrix?.n) ?? [];
    history.set(job.matrix?.n, reported);
    const phase = ends[index % ends.length] ?? "Failed";
    if (phase === "Skipped") {
      jobs[id] = { ...job, phase, reason: "InstanceFailed" };
      if (job.attempt !== undefined) reported.push(`${job.attempt} ${phase}`);

      continue;
    }

    let { attempt = 1, attempts = [] } = job;
    for (let n = 0; n <= repeats; n++) {
      // The names of children contain the attempt number.
      expect(children).not.toContainEqual(expect.objectContaining({ id, attempt }));
      children.push({ id, attempt, value: job.matrix?.n });
      reported.push(`${attempt} ${n === repeats ? phase : "Failed"}`);
      if (n === repeats) continue;

      attempts = [...attempts, { number: attempt, phase: "Failed" as const }].slice(-maxJobAttempts);
      attempt++;
    }

    jobs[id] = { ...job, phase, attempt, ...(attempts.length > 0 && { attempts }) };
    history.set(job.matrix?.n, reported.slice(-maxJobAttempts));
  }

  const allInstances = instancesOf(jobs);
  jobs.m = {
    ...(jobs.m ?? { phase: "Waiting" }),
    phase: allInstances.every((job) => job.phase === "Succeeded") ? "Succeeded" : "Failed",
  };
}

/** Returns the histories in a status, for both current and former instances. */
function recordedHistory({ m, ...instances }: Record<string, JobStatus>): History {
  const summarize = (attempts: JobStatus["attempts"] = []) => attempts.map(({ number, phase }) => `${number} ${phase}`);
  const histories = [
    ...Object.values(instances).map(({ matrix, attempts, attempt, phase }) => {
      const last = attempt === undefined ? [] : [`${attempt} ${phase}`];
      return [matrix?.n, [...summarize(attempts), ...last].slice(-maxJobAttempts)] as const;
    }),
    ...(m?.former ?? []).map(({ matrix, attempts }) => [matrix.n, summarize(attempts)] as const),
  ];
  return new Map(histories.filter(([, reported]) => reported.length > 0));
}
