/** The cells that native workflows and GitHub files share, because both must behave in the same way. */
import { existsSync } from "node:fs";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { artifactStore, type Fixture } from "./fixture.ts";
import type { Check, Rule } from "./rules.ts";

export type Steps = readonly object[];

/** How a kind of workflow file expresses what the cells need. */
export interface Dialect {
  /** Returns the content of a file with these jobs. */
  file(jobs: object): object;
  /** Returns the steps that store the working directory's file `name` as an artifact, even after a failure. */
  upload(name: string): Steps;
  /** Returns a step that copies the artifact `name` of the job `build` to the working directory. */
  download(name: string): object;
}

/** The steps get names, because a log would otherwise show their scripts next to their output. */
export const job = (steps: Steps, more: object = {}) => ({
  "runs-on": "bash",
  steps: steps.map((step, index) => ({ name: `step-${index}`, ...step })),
  ...more,
});

/** Returns a step that waits until the cell writes the file `continue`. */
export const waiting = (f: Fixture) => ({
  run: `touch ${f.path("waiting")}; until [ -e ${f.path("continue")} ]; do sleep 0.05; done`,
});

export const untilWaiting = (f: Fixture): Promise<void> =>
  f.expect.poll(() => existsSync(f.path("waiting"))).toBe(true);

/** Starts a file as the WorkflowRun `name`. */
export async function start(f: Fixture, name: string, content: object): Promise<void> {
  await f.krtOk(["workflow", "run", "-f", await f.write(`${name}.yml`, JSON.stringify(content)), "--name", name]);
}

/** Waits for the end of a run's attempt, checks its phase, and returns its log. */
export async function logAfter(f: Fixture, name: string, phase = "Succeeded", attempt = 1): Promise<string> {
  const hasEnded = ({ status }: WorkflowRun) =>
    status?.completionTime !== undefined && (status.attempt ?? 1) === attempt;
  const { status } = await f.cluster.until(workflowRuns, name, hasEnded);
  const { out } = await f.krt(`workflow logs ${name}`);
  f.expect(status?.phase, `${status?.message}\n${out.slice(-2000)}`).toBe(phase);
  return out;
}

/** Returns the names of the stored artifacts that the cells have uploaded. They start with `x-`. */
const uploaded = (paths: readonly string[]): string[] => paths.flatMap((path) => /x-[a-z]+/.exec(path) ?? []).sort();

/** Returns two jobs. The job `load` has a matrix that the job `list` computes, and that is empty. */
export function emptyMatrix(strategy: object = {}, more: object = {}): object {
  const find = { id: "find", run: 'echo "days=[]" >> "$GITHUB_OUTPUT"' };
  const matrix = { day: "${{ fromJSON(needs.list.outputs.days) }}" };
  return {
    list: job([find], { outputs: { days: "${{ steps.find.outputs.days }}" } }),
    load: job([{ run: "exit 1" }], { needs: "list", strategy: { matrix, ...strategy }, ...more }),
  };
}

/** A step that prints the first bytes of `$PASSWORD` and is then terminated. */
export const cutOffSecret = { run: 'printf "cut: %.6s" "$PASSWORD"; kill -TERM $$' };

export function workflowCells({
  file,
  upload,
  download,
}: Dialect): Record<Exclude<Rule, "pinnedCode" | "oldVersion" | "references" | "emptyInput">, Check> {
  const producing = (name: string): Steps => [{ run: `echo "made ${name}" | tee ${name}` }, ...upload(name)];

  /** Finishes the run `done`, and leaves the run `open` waiting before its second job reads an artifact. */
  async function startTwoRuns(f: Fixture, change?: Partial<Runtime["spec"]>): Promise<void> {
    await f.runtime("bash", change);
    await start(f, "done", file({ build: job(producing("x-done")) }));
    const use = job([waiting(f), download("x-open"), { run: "grep made x-open" }], { needs: "build" });
    await start(f, "open", file({ build: job(producing("x-open")), use }));
    await logAfter(f, "done");
    await untilWaiting(f);
  }

  async function finishOpenRun(f: Fixture): Promise<void> {
    await f.write("continue");
    await logAfter(f, "open");
  }

  const stepsOfDone = async (f: Fixture) =>
    (await f.client.of(runs).list()).items.filter(({ metadata }) => metadata.name.startsWith("done"));

  return {
    async maintenance(f) {
      await f.runtime();
      const steps = [{ run: "echo work | tee file > ~/file" }, waiting(f), { run: "echo kept $(cat file ~/file)" }];
      await start(f, "ci", file({ build: job(steps) }));
      await untilWaiting(f);
      const old = await f.cluster.pods("bash");
      const rollout = await f.startRollout();
      // The rollout would wait for the job for six hours before it deletes the Pod.
      for (const { metadata } of old) await f.client.of(pods).delete(metadata);
      await f.write("continue");
      f.expect(await logAfter(f, "ci")).toContain("kept work work");
      f.expect((await f.cluster.get(workflowRuns, "ci")).status?.jobs?.build?.moves).toHaveLength(1);
      await rollout.finished();
    },

    async limits(f) {
      await f.runtime("bash", { defaultLimits: { memory: "192Mi" } });
      const greedy = job([
        { run: "echo work > file" },
        { run: "(head -c 400M /dev/zero; sleep 600) | tail" },
        { if: "always()", run: "echo cleanup sees $(cat file)" },
      ]);
      await start(f, "ci", file({ greedy, modest: job([waiting(f)]) }));
      await f.cluster.until(workflowRuns, "ci", ({ status }) => status?.jobs?.greedy?.phase === "Failed");
      await f.write("continue");
      f.expect(await logAfter(f, "ci", "Failed")).toContain("cleanup sees work");
      const { jobs } = (await f.cluster.get(workflowRuns, "ci")).status ?? {};
      f.expect(jobs?.modest?.phase).toBe("Succeeded");
      f.expect(jobs?.greedy?.steps).toContainEqual(f.expect.objectContaining({ reason: "MemoryLimitExceeded" }));
    },

    async failure(f) {
      await f.runtime();
      // The output exceeds the burst of the log's rate limit.
      const run = "echo evidence > x-report; echo first line; seq -f %010000g 2000; echo the cause; exit 3";
      await start(f, "ci", file({ build: job([{ run }, ...upload("x-report")]) }));
      const log = await logAfter(f, "ci", "Failed");
      f.expect(log.match(/first line|the cause/g)).toEqual(["first line", "the cause"]);
      f.expect(uploaded(await f.sweep())).toEqual(["x-report"]);
      f.expect(await f.krtOk("artifact list ci")).toContain("x-report");
    },

    async logs(f) {
      await f.runtime();
      await start(f, "ci", file({ build: job([{ run: "echo a traceback >&2; exit 1" }]) }));
      await logAfter(f, "ci", "Failed");
      await f.rollout();
      await f.sweep(365);
      const { out, err } = await f.krt("workflow logs ci");
      f.expect(out + err).toContain("a traceback");
    },

    async zeroPods(f) {
      await f.runtime();
      await start(f, "ci", file({ build: job(producing("report")) }));
      await logAfter(f, "ci");
      await f.removePods();
      await f.krtOk(`artifact download workflowrun/ci report --to ${f.path("report")}`);
      f.expect(await f.krtOk("workflow logs ci")).toContain("made report");
    },

    async expiry(f) {
      await startTwoRuns(f, { artifactStore: { ...artifactStore, artifactRetention: "48h" } });
      f.expect(uploaded(await f.sweep(1))).toEqual(["x-done", "x-open"]);
      f.expect(uploaded(await f.sweep(3))).toEqual(["x-open"]);
      f.expect(await logAfter(f, "done")).toContain("made x-done");
      await finishOpenRun(f);
    },

    async deletion(f) {
      await startTwoRuns(f);
      const entries = (await stepsOfDone(f)).map(({ metadata }) => metadata.uid);
      await f.krtOk("artifact delete done");
      f.expect(uploaded(await f.sweep())).toEqual(["x-open"]);
      await f.krtOk("workflow delete done");
      await f.expect.poll(() => stepsOfDone(f)).toEqual([]);
      f.expect((await f.sweep()).filter((path) => entries.some((uid) => path.startsWith(uid)))).toEqual([]);
      await finishOpenRun(f);
    },

    async retention(f) {
      await startTwoRuns(f);
      const names = async () => (await f.client.of(workflowRuns).list()).items.map(({ metadata }) => metadata.name);
      await f.applyRetention(6);
      f.expect(await names()).toEqual(["done", "open"]);
      await f.applyRetention(8);
      await f.expect.poll(names).toEqual(["open"]);
      await f.expect.poll(() => stepsOfDone(f)).toEqual([]);
      f.expect(uploaded(await f.sweep())).toEqual(["x-open"]);
      await finishOpenRun(f);
    },
  };
}
