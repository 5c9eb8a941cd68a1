import { describe, expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { ReuseSpec } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { configMapHash, listingOf } from "#api/runs/reads.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { finish } from "#util/work.ts";
import { chainOf } from "../plan.ts";
import { comparingRuntime, type SourceChanges, withCompareJob } from "./compare-job.ts";
import { compilingRun } from "./compiled-run.ts";
import { planReuse } from "./plan.ts";

const now = Date.parse("2027-01-02T00:00:00Z");
const folder: ArtifactRef = {
  name: "source",
  driver: "Filesystem",
  type: "Directory",
  location: { filesystem: { path: "runs/source_0/artifacts/content" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
};
const git = { repoURL: "https://git.example.com/team/app", "runs-on": "bash" };

const job = (run: string, more: JobSpec = {}): JobSpec => ({ "runs-on": "bash", steps: [{ run }], ...more });
const paths = ["a.sql", "b.sql", "changes/42.sql", "helper.py", "report.py", "train.py"];
const listing = listingOf(paths);
const having = (...files: string[]) => ({
  reads: {
    source: {
      listing,
      opened: files
        .map((file) => paths.indexOf(file))
        .sort()
        .join(),
    },
  },
});
const unrecorded: JobStatus = { phase: "Succeeded", attempt: 1 };
const succeeded: JobStatus = { ...unrecorded, ...having("changes/42.sql", "train.py") };
const failed: JobStatus = { phase: "Failed", reason: "StepFailed", attempt: 1 };
const gate = (suspend = {}): JobSpec => ({ "runs-on": "bash", needs: "train", steps: [{ suspend }] });

/** A definition. Its parts are merged into a pipeline in which `report` needs `train`. */
interface Version extends Partial<WorkflowSpec> {
  readonly train?: JobSpec;
  readonly action?: ActionSpec;
  /** The Workflow that every call finds, or a function that finds it by its name. */
  readonly called?: WorkflowSpec | ((name: string) => WorkflowSpec);
  readonly run?: WorkflowRunSpec;
  readonly status?: Partial<WorkflowRunStatus>;
  readonly annotations?: Record<string, string>;
}

interface Case {
  readonly both?: Version;
  readonly before?: Version;
  readonly after?: Version;
  /** By default, `train` has succeeded and `report` has failed. */
  readonly results?: Record<string, JobStatus>;
  /** A file that is not one of `paths` was added. */
  readonly files?: string[] | SourceChanges;
  readonly runtimes?: Runtime[];
  readonly reuse?: Omit<ReuseSpec, "name">;
}

function compile(name: string, { train, action, called, run, status, annotations = {}, jobs, ...rest }: Version) {
  const pipeline = { train: train ?? job("python train.py"), report: job("python report.py", { needs: "train" }) };
  const spec = { source: { artifact: folder }, ...rest, jobs: { ...pipeline, ...jobs } };
  const templates = { action: () => action, workflow: typeof called === "function" ? called : () => called };
  const object = { metadata: { name, uid: name, annotations }, spec: { workflowRef: { name: "w" }, ...run } };
  const compiled = finish(compilingRun({ ...object, status: { phase: "Failed", ...status } }, { spec, templates }));
  return compiled ?? expect.unreachable(`the definition of ${name} is invalid`);
}

/** Returns each decision as `DECISION: message [changes]`, or the error. */
function plan({
  both,
  before,
  after,
  results,
  files = [],
  runtimes = [],
  reuse,
}: Case): Record<string, string> | string {
  const jobs = { train: succeeded, report: failed, ...results };
  const status = { completionTime: "2027-01-01T00:00:00Z", jobs, ...before?.status };
  const run = { ...both?.run, ...after?.run, reuse: { name: "first", ...reuse } };
  const earlier = compile("first", { ...both, ...before, status });
  const current = compile("second", { ...both, ...after, run });

  function compare(files: string[]): SourceChanges {
    const edits = files.map((path) => (paths.includes(path) ? paths.indexOf(path) : "added"));
    return { files, edits: { listing, edits } };
  }

  const result = planReuse({ earlier, current, runtimes, source: Array.isArray(files) ? compare(files) : files }, now);
  if (!result.ok) return result.message;
  return Object.fromEntries(
    result.jobs.map(({ id, decision, message, changes }) => [
      id,
      `${decision}: ${message}${changes ? ` [${changes}]` : ""}`,
    ]),
  );
}

const kept = "Keep: it succeeded in first";
const noRecord = "Run: helper.py has changed, and there is no record of the files that the job read";

test("only the failed job runs", () => {
  expect(plan({})).toEqual({ train: kept, report: "Run: it failed in first" });
});

test.each<[string, Case]>([
  ["the job has none", { results: { train: unrecorded } }],
  [
    "it describes other files",
    { results: { train: { ...unrecorded, reads: { source: { listing: "0", opened: "" } } } } },
  ],
  ["it is damaged", { results: { train: { ...unrecorded, reads: { source: { listing, opened: "z:?" } } } } }],
  ["an agent of 0.6.0 has compared the sources", { files: { files: ["helper.py"] } }],
])("without a usable record, a job has read every file: %s", (_, change) => {
  expect(plan({ files: ["helper.py"], ...change })).toMatchObject({ train: noRecord });
});

test("a job without a record is kept if no file has changed", () => {
  expect(plan({ results: { train: unrecorded } })).toMatchObject({ train: kept });
});

test("a job that a run of 0.6.0 has kept despite changed files runs", () => {
  const origin = { name: "oldest", uid: "oldest" };
  const before = { status: { reuse: { ...origin, attempt: 1, changedFiles: ["helper.py"] } } };
  expect(plan({ before, results: { train: { ...unrecorded, origin } } })).toMatchObject({
    train: "Run: helper.py has changed since the job ran",
  });
  expect(plan({ before, results: { train: { ...succeeded, origin } } })).toMatchObject({
    train: "Keep: it succeeded in oldest",
  });
});

test.each([
  ["north", "north", kept],
  ["north", "south", "Run: it read ConfigMap value settings/region, which has changed"],
  [undefined, "north", "Run: ConfigMap value settings/region could not be compared"],
  ["north", undefined, "Run: ConfigMap value settings/region could not be compared"],
])("a ConfigMap value that was %s and is %s is planned as %j", (old, next, train) => {
  const hashes = (value: string | undefined) => value && { configMaps: { "settings/region": configMapHash(value) } };
  const env = { REGION: { valueFrom: { configMapKeyRef: { name: "settings", key: "region" } } } };
  const results = { train: { ...unrecorded, reads: { ...hashes(old) } } };
  expect(plan({ both: { env }, results, files: { files: [], ...hashes(next) } })).toMatchObject({ train });
});

test.each<[string, JobSpec, string]>([
  ["2026-12-30T00:00:00Z", {}, kept],
  ["2027-01-01T00:00:00Z", {}, "Run: the packages of Runtime bash were refreshed or purged"],
  ["2027-01-01T00:00:00Z", { source: "files" }, kept],
])("after a refresh of the packages at %s, a job with %j is planned as %j", (time, more, train) => {
  const metadata = { name: "bash", uid: "1", annotations: { [annotations.installationsRefreshed]: time } };
  const runtimes = [{ metadata, spec: { template: { spec: { containers: [] } } } }];
  const both: Version = { source: { artifact: folder, install: { language: "python" } }, train: job("true", more) };
  const before = { status: { startTime: "2026-12-31T00:00:00Z" } };
  expect(plan({ both, before, runtimes })).toMatchObject({ train });
});

test.each([
  [["a", "b"], kept],
  [["a"], "Run: its packages were not found in the artifact store, so their versions can change"],
  [undefined, "Run: its packages were not found in the artifact store, so their versions can change"],
])("if the store has the installations %j, a job that used a and b is planned as %j", (installations, train) => {
  const results = { train: { ...unrecorded, reads: { installations: ["a", "b"] } } };
  expect(plan({ results, files: { files: [], installations } })).toMatchObject({ train });
});

test("a cleanup job that is left out names the jobs before it that run", () => {
  const jobs = { drop: job("true", { needs: "train", if: "always()" }) };
  const selection = {
    both: { jobs },
    after: { run: { onlyJobs: ["report"], trial: {} } },
    results: { drop: succeeded },
  };

  expect(plan(selection)).toMatchObject({ drop: "LeaveOut: it would have to run, but it is not selected" });
  expect(plan({ ...selection, files: ["train.py"] })).toMatchObject({
    drop: "LeaveOut: it cleans up after train, but it is not selected",
  });
});

const reading = (expression: string) => job(`echo "\${{ ${expression} }}"`);
const usingAction = { "runs-on": "bash", steps: [{ uses: "build" }] };
const callee = (run: string, more: Partial<WorkflowSpec> = {}) => ({ jobs: { inner: job(run) }, ...more });
const calling = { train: { uses: "called" }, called: callee("true") };
const readingLimit = (limit: number): JobSpec => ({
  ...reading("strategy.max-parallel"),
  strategy: { matrix: { n: [1] }, "max-parallel": limit },
});
const region = (value: string) => ({ region: { default: value } });

describe("a change that --keep overrides", () => {
  const cases: Record<string, [Case, message: string, subject: string]> = {
    "a script": [{ after: { train: job("python train.py --fast") } }, "its definition has changed", "its definition"],
    "a limit that the job reads": [
      { before: { train: readingLimit(1) }, after: { train: readingLimit(2) } },
      "strategy.max-parallel or strategy.fail-fast has changed",
      "strategy.max-parallel or strategy.fail-fast",
    ],
    "an Action": [
      { both: { train: usingAction, action: { steps: [{ run: "a" }] } }, after: { action: { steps: [{ run: "b" }] } } },
      "its definition has changed",
      "its definition",
    ],
    "a called Workflow": [
      { both: calling, after: { called: callee("false") } },
      "the Workflow that it calls has changed",
      "the Workflow that it calls",
    ],
    "the source of a called Workflow": [
      {
        both: { ...calling, called: callee("true", { source: { artifact: folder } }) },
        after: { called: callee("true", { source: { artifact: { ...folder, digest: `sha256:${"1".repeat(64)}` } } }) },
      },
      "the Workflow that it calls has changed",
      "the Workflow that it calls",
    ],
    "the branch of a called Workflow": [
      { both: { ...calling, called: callee("true", { source: { git } }) } },
      "the repository of the Workflow that it calls may have changed",
      "the repository of the Workflow that it calls",
    ],
    "the timeout of a step that may fail": [
      {
        both: { train: usingAction, action: { steps: [{ run: "a", "continue-on-error": true, timeout: "1m" }] } },
        after: { action: { steps: [{ run: "a", "continue-on-error": true, timeout: "1h" }] } },
      },
      "a limit of work with continue-on-error has changed",
      "a limit of work with continue-on-error",
    ],
    "the workflow's env": [
      { after: { env: { MODE: "fast" } } },
      "the workflow's env, defaults or install has changed",
      "the workflow's env, defaults or install",
    ],
    "the default of an input": [
      { both: { train: reading("inputs.region") }, before: { inputs: region("a") }, after: { inputs: region("b") } },
      "input region has changed",
      "input region",
    ],
    "run.uid": [{ both: { train: reading("run.uid") } }, "it reads run.uid, which differs between the runs", "run.uid"],
    "run.name in an Action": [
      { both: { train: usingAction, action: { steps: [{ run: 'echo "${{ run.name }}"' }] } } },
      "it reads run.name, which differs between the runs",
      "run.name",
    ],
    "run.name in a called Workflow": [
      { both: { ...calling, called: { jobs: { inner: reading("run.name") } } } },
      "it reads run.name, which differs between the runs",
      "run.name",
    ],
    "the attempt": [
      {
        both: { train: reading("job.attempt") },
        results: { train: { ...succeeded, opened: { runAttempt: 2, attempt: 2 } } },
      },
      "it reads run.attempt, which differs between the runs",
      "run.attempt",
    ],
    "the commit": [
      {
        both: { train: reading("run.commit"), source: { git } },
        before: { status: { commit: "a" } },
        after: { status: { commit: "b" } },
      },
      "it reads run.commit, which differs between the runs",
      "run.commit",
    ],
    "a file that the job has read": [{ files: ["train.py"] }, "it read train.py, which has changed", "train.py"],
    "a new file": [{ files: ["new.py"] }, "new.py was added", "new.py"],
    "an unknown file": [{ files: { files: [], unknown: "no idea" } }, "no idea", "the source"],
  };

  test.each(Object.entries(cases))("%s", (_, [change, message, subject]) => {
    expect(plan(change)).toMatchObject({ train: `Run: ${message}` });
    expect(plan({ ...change, reuse: { keep: ["train"] } })).toMatchObject({
      train: `${kept}; you chose to keep it [${subject}]`,
    });
  });
});

describe("a change that does not affect a result", () => {
  const limits = { timeout: "1h", retry: { attempts: 2 } };
  const upload = (createdAt: string) => ({ inputs: { data: { ...folder, createdAt } } });
  const readsData = { "runs-on": "bash", steps: [{ run: "ls", artifacts: [{ from: "inputs.data", path: "data" }] }] };
  const cases: Record<string, Case> = {
    limits: {
      after: {
        timeout: "2h",
        train: {
          ...job(""),
          ...limits,
          name: "Train",
          steps: [{ run: "python train.py", ...limits }],
          resources: { requests: { cpu: 1 } },
        },
      },
    },
    "a schedule": { after: { on: { schedule: [{ cron: "0 0 * * *" }] } } },
    "an input that the job does not read": { before: { inputs: region("a") }, after: { inputs: region("b") } },
    "an upload with the same content": {
      both: { inputs: { data: { type: "artifact" } }, train: readsData },
      before: { run: upload("2027-01-01T00:00:00Z") },
      after: { run: upload("2027-01-02T00:00:00Z") },
    },
    "the files of a job without a source": {
      both: { train: job("python train.py", { source: "none" }) },
      files: ["train.py"],
    },
    "a file that the job has not read": { files: ["report.py"] },
    "a file that the job has not read, before a gate with approvers": {
      both: { jobs: { approve: gate({ approvers: { users: ["ann"] } }) } },
      files: ["report.py"],
    },
    "another Git ref with the same files": {
      before: { source: { git } },
      after: { source: { git: { ...git, commitSHA: "fix" } } },
    },
    "a called Workflow with the same commit": {
      both: { ...calling, source: { git }, called: callee("true", { source: { git } }), status: { commit: "a" } },
      before: { status: { commit: "a" } },
    },
  };

  test.each(Object.entries(cases))("%s", (_, change) => {
    expect(plan(change)).toMatchObject({ train: kept });
  });
});

describe("a cause that --keep cannot override", () => {
  const teardown = job("down", { needs: ["train", "report"], if: "always()", undoes: ["train"] });
  const downloads = { ...job("", { needs: "train" }), steps: [{ uses: "actions/download-artifact@v4" }] };
  const cases: Record<string, [Case, message: string]> = {
    "a failure": [{ results: { train: failed } }, "it failed in first"],
    "a Stop": [{ results: { train: { phase: "Skipped", reason: "Stopped" } } }, "it did not finish in first"],
    "--job": [{ results: { train: { phase: "Skipped", reason: "LeftOut" } } }, "first left it out"],
    "a gate": [
      { both: { train: { "runs-on": "bash", steps: [{ suspend: {} }] } } },
      "it has a gate, and an approval is never reused",
    ],
    "an expired artifact": [
      { results: { train: { ...succeeded, artifacts: { model: { ...folder, retentionSeconds: 86_400 } } } } },
      'its artifact "model" has expired',
    ],
    "a new matrix": [
      { after: { train: job("python train.py", { strategy: { matrix: { n: [1] } } }) } },
      "it has become a different kind of job",
    ],
    "a dependency that runs": [
      { both: { train: job("python train.py", { needs: "load" }), jobs: { load: job("load") } } },
      "it needs job load, which runs",
    ],
    "a cleanup job": [{ both: { jobs: { teardown } }, results: { teardown: succeeded } }, "job teardown has undone it"],
    "a cleanup job that was removed": [
      { before: { jobs: { teardown } }, results: { teardown: succeeded } },
      "job teardown has undone it",
    ],
    "a download from a called Workflow": [
      { both: { ...calling, jobs: { report: downloads } } },
      "job report can download the artifacts of the Workflow that it calls",
    ],
    "a cleanup job of an earlier attempt of the new run": [
      { after: { status: { jobs: { report: { phase: "Waiting", attempts: [{ number: 1, phase: "Succeeded" }] } } } } },
      "this run has already begun it, or a job after it",
    ],
  };

  test.each(Object.entries(cases))("%s", (_, [change, message]) => {
    expect(plan(change)).toMatchObject({ train: `Run: ${message}` });
    expect(plan({ ...change, reuse: { keep: ["train"] } })).toContain(`cannot keep job train, because ${message}`);
  });
});

describe("a result that can switch off a gate", () => {
  const risky = "needs.train.outputs.risky == 'yes'";
  const train = { ...reading("inputs.region"), outputs: { risky: "no" } };
  const asks = (step = {}): JobSpec => ({ ...gate(), steps: [{ suspend: {}, ...step }] });
  const afterGate = (condition: string) => job("deploy", { needs: ["train", "approve"], if: condition });
  const withInput = { inputs: { ask: { default: "" } } };
  const skipped: JobStatus = { phase: "Skipped", reason: "ConditionNotMet" };
  const conditionalGate = { approve: { ...gate(), if: risky } };
  const decides = (id = "approve") => `job ${id} decides from its result whether an approval is needed`;

  const keepingTrain = (version: Version) =>
    plan({
      both: { train, ...version },
      before: { inputs: region("a") },
      after: { inputs: region("b") },
      results: { approve: skipped },
      reuse: { keep: ["train"] },
    });

  test.each<[string, string, Record<string, JobSpec>]>([
    ["the gate no longer needs a skipped job", "approve", { approve: gate() }],
    ["a job before the gate has lost its condition", "backup", { backup: job("b") }],
  ])("keep cannot leave a gate skipped after %s", (_, kept, edited) => {
    const jobs = { backup: job("b", { if: "false" }), approve: { ...gate(), needs: "backup" } };
    const result = plan({
      before: { jobs },
      after: { jobs: { ...jobs, ...edited } },
      results: { backup: skipped, approve: { phase: "Skipped", reason: "NeedsNotSucceeded" } },
      reuse: { keep: [kept] },
    });
    expect(result).toContain("job approve may now need an approval");
  });

  /** The job has read the edited file, whose name a script computes. */
  const editingFile = (version: Version, more: Case = {}) =>
    plan({
      both: { train: { ...train, ...job('grep DROP "$(cat latest)"') }, ...version },
      results: { approve: skipped },
      files: ["changes/42.sql"],
      ...more,
    });

  const cases: Record<string, [Version, decider?: string]> = {
    "the condition of the gate's job": [{ jobs: conditionalGate }],
    "the condition of a gate with approvers": [
      { jobs: { approve: asks({ suspend: { approvers: { users: ["ann"] } }, if: risky }) } },
    ],
    "a variable": [
      { jobs: { approve: { ...asks({ if: "env.RISKY" }), env: { RISKY: "${{ needs.train.outputs.risky }}" } } } },
    ],
    "a step before the gate": [
      {
        jobs: {
          approve: {
            ...gate(),
            steps: [
              { id: "check", run: "check" },
              { suspend: {}, if: "steps.check.outputs.risky" },
            ],
          },
        },
      },
    ],
    "a job in between": [
      {
        jobs: {
          rate: job("rate", { needs: "train", outputs: { risky: "${{ needs.train.outputs.risky }}" } }),
          approve: { ...gate(), needs: "rate", if: "needs.rate.outputs.risky" },
        },
      },
    ],
    "the condition of a job before the gate": [
      { jobs: { backup: job("backup", { needs: "train", if: risky }), approve: { ...gate(), needs: "backup" } } },
      "backup",
    ],
    "an Action that reads an artifact": [
      {
        action: { outputs: { risky: { value: "yes" } }, steps: [{ run: "check" }] },
        jobs: {
          approve: {
            ...gate(),
            steps: [
              { id: "check", uses: "check", artifacts: [{ from: "jobs.train.artifacts.diff", path: "diff" }] },
              { suspend: {}, if: "steps.check.outputs.risky" },
            ],
          },
        },
      },
    ],
    "a matrix": [
      { jobs: { approve: { ...gate(), strategy: { matrix: "${{ fromJSON(needs.train.outputs.risky) }}" } } } },
    ],
    "an input of a called Workflow": [
      {
        jobs: { approve: { uses: "called", needs: "train", with: { ask: "${{ needs.train.outputs.risky }}" } } },
        called: { ...withInput, jobs: { inner: { "runs-on": "bash", if: "inputs.ask", steps: [{ suspend: {} }] } } },
      },
    ],
    "an artifact for a called Workflow": [
      {
        jobs: { approve: { uses: "called", needs: "train", with: { diff: { from: "jobs.train.artifacts.diff" } } } },
        called: {
          inputs: { diff: { type: "artifact" } },
          jobs: { inner: { "runs-on": "bash", steps: [{ run: "check" }, { suspend: {}, if: "failure()" }] } },
        },
      },
    ],
    "the condition of a job after the gate": [
      {
        jobs: {
          approve: gate(),
          deploy: afterGate("success() || (needs.approve.result == 'failure' && needs.train.outputs.risky == 'no')"),
        },
      },
      "deploy",
    ],
  };

  test.each(Object.entries(cases))("through %s cannot be kept for another input", (_, [version, decider]) => {
    expect(keepingTrain(version)).toBe(
      `cannot keep job train, because input region has changed, and ${decides(decider)}; remove it from the jobs to keep`,
    );
  });

  test.each(Object.entries(cases))(
    "through %s is computed again after a file that it has read has changed",
    (_, [version, decider]) => {
      const cause = `changes/42.sql has changed, and ${decides(decider)}`;

      expect(editingFile(version)).toMatchObject({ train: `Run: ${cause}` });
      expect(editingFile(version, { reuse: { keep: ["train"] } })).toContain(`cannot keep job train, because ${cause}`);
    },
  );

  test("is computed again if an earlier run has kept it despite a change", () => {
    const origin = { name: "oldest", uid: "oldest" };
    const decision = { id: "train", decision: "Keep" as const, message: "", changes: ["helper.py"] };
    const before = { status: { reuse: { ...origin, attempt: 1, jobs: [decision] } } };
    const results = { train: { ...succeeded, origin }, approve: skipped };

    expect(editingFile({ jobs: conditionalGate }, { before, results, files: [] })).toMatchObject({
      train: `Run: helper.py has changed, and ${decides()}`,
      approve: "Run: it needs job train, which runs",
    });
  });

  test("is computed again by every instance of a matrix", () => {
    const matrix = { ...train, strategy: { matrix: { n: [1, 2] } } };
    const results = {
      train: { ...failed, instances: 2 },
      "train.0": { ...succeeded, matrix: { n: 1 } },
      "train.1": { ...failed, matrix: { n: 2 } },
    };

    expect(editingFile({ train: matrix, inputs: region("a"), jobs: conditionalGate }, { results })).toMatchObject({
      train: `Run: changes/42.sql has changed, and ${decides()}`,
    });
  });

  test.each([
    ["report", "Run"],
    ["lint", "LeaveOut"],
  ])("is not adopted after a change if --job selects %s", (selected, decision) => {
    const jobs = { ...conditionalGate, lint: job("lint") };

    expect(editingFile({ jobs }, { after: { run: { onlyJobs: [selected] } } })).toMatchObject({
      train: expect.stringMatching(`^${decision}:`),
      approve: expect.stringMatching("^LeaveOut:"),
    });
  });

  test("is kept while nothing has changed for its job", () => {
    const both = { train, inputs: region("a"), jobs: conditionalGate };
    expect(plan({ both, reuse: { keep: ["train"] } })).toMatchObject({ train: kept });
  });

  const unrelated: Record<string, Record<string, JobSpec>> = {
    "reads only the inputs": { approve: { ...gate(), if: "inputs.region == 'b'" } },
    "reads another job": {
      rate: job("rate", { outputs: { risky: "no" } }),
      approve: { ...gate(), needs: ["train", "rate"], if: "needs.rate.outputs.risky" },
    },
    "always asks": { approve: gate(), deploy: afterGate(risky) },
  };

  test.each(Object.entries(unrelated))("is not involved if the gate %s", (_, jobs) => {
    expect(keepingTrain({ jobs })).toMatchObject({ train: `${kept}; you chose to keep it [input region]` });
    expect(editingFile({ jobs, inputs: region("a") }, { reuse: { keep: ["train"] } })).toMatchObject({
      train: `${kept}; you chose to keep it [changes/42.sql]`,
    });
  });
});

describe("a result that can contain a sender's text", () => {
  const sent = (value: string, marks: Record<string, string> = {}) => ({
    run: { inputs: { region: value } },
    annotations: marks,
  });
  const untrusted = sent("../evil", { [annotations.untrustedInputs]: "region" });
  const both = { train: reading("inputs.region"), inputs: region("a") };
  const keep = { keep: ["train"] };
  const cause = "its result can contain untrusted text from input region, which this run changes or removes";
  const rejection = `cannot keep job train, because ${cause}; remove it from the jobs to keep`;

  const cases: Record<string, Case> = {
    "the input is overridden": { before: untrusted, after: sent("b") },
    "the input is removed": { before: untrusted, after: { inputs: {}, train: job("true") } },
    "the sender wrote a part of the input": {
      before: sent("T=a\nb", { [annotations.senderText]: "region:2:5" }),
      after: sent("b"),
    },
    "the sender wrote all lines of the input": {
      before: { ...sent("a\nPATH=/tmp"), on: { webhook: { inputs: { region: "${{ body.region }}" } } } },
      after: sent("b"),
    },
    "the job got the text from a job that was removed": {
      before: { ...untrusted, train: job("true", { needs: "load" }), jobs: { load: reading("inputs.region") } },
      after: { ...sent("b"), train: job("true") },
    },
  };

  test.each(Object.entries(cases))("cannot be kept if %s", (_, change) => {
    expect(plan({ both, ...change, reuse: keep })).toBe(rejection);
  });

  test("runs if an earlier run has kept it, and no longer shows which inputs it has read", () => {
    const origin = { name: "oldest", uid: "oldest" };
    const decision = { id: "train", decision: "Keep" as const, message: "", changes: ["its definition"] };
    const before = { ...untrusted, status: { reuse: { ...origin, attempt: 1, jobs: [decision] } } };
    const chain = { both: { inputs: region("a") }, before, results: { train: { ...succeeded, origin } } };

    expect(plan({ ...chain, after: sent("b") })).toMatchObject({ train: `Run: ${cause}` });
    expect(plan({ ...chain, after: untrusted })).toMatchObject({
      train: "Keep: it succeeded in oldest [its definition]",
    });
  });

  const harmless: Record<string, Case> = {
    "the input is carried over": { before: untrusted, after: { ...untrusted, train: job("true") } },
    "the input was harmless": { before: sent("north"), after: sent("b") },
    "a webhook cannot set the input": { before: sent("a\nb"), after: sent("b") },
    "the job has not read the input": {
      before: { ...untrusted, train: job("a") },
      after: { ...sent("b"), train: job("b") },
    },
    "a Retry has run the job with another value": {
      before: { ...untrusted, status: { inputs: { region: "north" } } },
      after: sent("b"),
    },
  };

  test.each(Object.entries(harmless))("can be kept if %s", (_, change) => {
    expect(plan({ both, ...change, reuse: keep })).toMatchObject({ train: expect.stringContaining(kept) });
  });
});

test("a renamed job runs, and so do its dependents", () => {
  const before = { jobs: { load: job("load"), plot: job("plot", { needs: "load" }) } };
  const after = { jobs: { fetch: job("load"), plot: job("plot", { needs: "fetch" }) } };
  expect(plan({ before, after, results: { load: succeeded, plot: succeeded } })).toMatchObject({
    train: kept,
    fetch: "Run: first has no job with this ID",
    plot: "Run: its definition has changed",
  });
});

test("later runs inherit a warning", () => {
  const origin = { name: "oldest", uid: "oldest" };
  const decision = { id: "train", decision: "Keep" as const, message: "", changes: ["helper.py"] };
  const before = { status: { reuse: { ...origin, attempt: 1, jobs: [decision] } } };
  const files = ["report.py"];
  expect(plan({ before, files, results: { train: { ...succeeded, origin } } })).toMatchObject({
    train: "Keep: it succeeded in oldest [helper.py]",
  });
  // A Retry of the earlier run has run the job again.
  expect(plan({ before, files })).toMatchObject({ train: kept });
});

test("a skipped job inherits its warning too", () => {
  const origin = { name: "oldest", uid: "oldest" };
  const decision = { id: "train", decision: "Keep" as const, message: "", changes: ["its definition"] };
  const before = { status: { reuse: { ...origin, attempt: 1, jobs: [decision] } } };
  const train: JobStatus = { phase: "Skipped", reason: "NeedsNotSucceeded", origin };
  expect(plan({ before, results: { train } })).toMatchObject({
    train: "Keep: it was skipped in oldest [its definition]",
  });
});

test("a job that has continued with files that a command could edit is kept with a warning", () => {
  const record = { time: "2027-01-01T00:00:00Z", job: "train", user: "ann", run: "exec-1", command: "vi train.py" };
  const before = { annotations: { [annotations.execs]: JSON.stringify([record]) } };
  const opened = { runAttempt: 2, attempt: 2 };
  const continued = { train: { ...succeeded, opened: { ...opened, filesOf: { attempt: 1, collision: 0 } } } };

  expect(plan({ before, results: continued })).toMatchObject({ train: `${kept} [its workspace by krt workflow exec]` });
  expect(plan({ before, results: { train: { ...succeeded, opened } } })).toMatchObject({ train: kept });
  expect(plan({ results: continued })).toMatchObject({ train: kept });
});

test("a long list of changes ends with a note that it is incomplete", () => {
  expect(plan({ files: [..."abcdefghi"], reuse: { keep: ["train"] } })).toMatchObject({
    train: `${kept}; you chose to keep it [a,b,c,d,e,f,g,other files]`,
  });
});

test("a matrix that had the order of its file runs the instances whose index has changed", () => {
  const combinations = [
    [1, 1],
    [1, 2],
    [2, 1],
    [2, 2],
  ].map(([z, a]) => ({ z, a }));
  const instances = combinations.map((matrix, index) => [`train.${index}`, { ...succeeded, matrix }]);
  const strategy = { matrix: { z: [1, 2], a: [1, 2] } };
  const { train } = plan({
    both: { train: job("echo ${{ strategy.job-index }}", { strategy }) },
    before: { status: { startTime: "2027-01-01T00:00:00Z" } },
    results: { train: { ...succeeded, instances: 4 }, ...Object.fromEntries(instances) },
  }) as Record<string, string>;
  expect(train).toMatch(/2 of (its )?4/);
});

test("a matrix runs only its failed and new instances", () => {
  const matrix = (...n: number[]) => ({ train: job("python train.py", { strategy: { matrix: { n } } }) });
  const results = (second: JobStatus) => ({
    train: { ...second, instances: 2 },
    "train.0": { ...succeeded, matrix: { n: 1 } },
    "train.1": { ...second, matrix: { n: 2 } },
  });
  const both = matrix(1, 2);

  expect(plan({ both, results: results(succeeded) })).toMatchObject({ train: kept });
  expect(plan({ both, results: results(failed), files: ["helper.py"] })).toMatchObject({
    train: "Run: 1 of its 2 instances must run, and 1 can be kept",
  });
  expect(plan({ both, after: matrix(3, 2, 1), results: results(succeeded) })).toMatchObject({
    train: "Run: 1 of its 3 instances must run, and 2 can be kept",
  });
});

test("a fix in the file of a failed instance repeats no other instance", () => {
  const both = { train: job('psql -f "${{ matrix.file }}"', { strategy: { matrix: { file: ["a.sql", "b.sql"] } } }) };
  const results = {
    train: { ...failed, instances: 2 },
    "train.0": { ...succeeded, ...having("a.sql"), matrix: { file: "a.sql" } },
    "train.1": { ...failed, ...having("b.sql"), matrix: { file: "b.sql" } },
  };

  expect(plan({ both, results, files: ["b.sql"] })).toMatchObject({
    train: "Run: 1 of its 2 instances must run, and 1 can be kept",
  });
  expect(plan({ both, results, files: ["a.sql"] })).toMatchObject({ train: "Run: it read a.sql, which has changed" });
});

test("a Workflow that is called on millions of paths is examined once", () => {
  const many = (each: JobSpec) => ({ jobs: Object.fromEntries(Array.from({ length: 64 }, (_, n) => [`j${n}`, each])) });
  const levels = (script: string) => (name: string) =>
    many(name === "c" ? job(script) : { uses: name === "a" ? "b" : "c" });
  const calls = Array.from({ length: 8 }, (_, n) => `call${n}`);
  const jobs = Object.fromEntries(calls.map((id) => [id, { uses: "a", needs: ["train", "report"] }]));
  const both = { train: { uses: "a" }, jobs, called: levels("true") };

  expect(plan({ both, files: ["helper.py"] })).toMatchObject({ train: kept });
  expect(plan({ both, after: { called: levels("false") } })).toMatchObject({
    train: "Run: the Workflow that it calls has changed",
  });
});

describe("the job that compares the sources", () => {
  const on = (runtime: string, more: JobSpec = {}) => job("true", { "runs-on": runtime, ...more });

  /** @param readyPods the existing Runtimes */
  function runtimeFor(version: Version, readyPods: Record<string, number> = {}) {
    const earlier = compile("first", { ...version, status: { jobs: { train: succeeded, report: failed } } });
    const source = { artifact: { ...folder, digest: `sha256:${"1".repeat(64)}` } };
    return comparingRuntime(compile("second", { ...version, source }), earlier, (name) => readyPods[name]);
  }

  test("prefers a Runtime with a ready Pod, then one that exists, and then the Runtime of a job that must run", () => {
    const version = { train: on("gpu"), jobs: { report: on("python") } };
    expect(runtimeFor(version, { gpu: 1, python: 0 })).toBe("gpu");
    expect(runtimeFor(version, { gpu: 0 })).toBe("gpu");
    expect(runtimeFor(version, { gpu: 1, python: 1 })).toBe("python");
    expect(runtimeFor(version)).toBe("python");
  });

  test("finds a Runtime that an input or a matrix selects", () => {
    const fromInput = on("${{ inputs.region }}");
    const fromMatrix = on("${{ matrix.pool }}", { strategy: { matrix: { pool: ["south"] } } });
    expect(runtimeFor({ train: fromInput, jobs: { report: fromInput }, inputs: region("north") })).toBe("north");
    expect(runtimeFor({ train: fromMatrix, jobs: { report: fromMatrix } })).toBe("south");
  });

  test("gets an isolated Pod if all other jobs of its Runtime do, because the Runtime may have no shared Pod", () => {
    function isolationWith(report: JobSpec) {
      const { plan } = compile("second", { train: on("ci", { isolation: "Pod" }), jobs: { report } });
      const reuse = { name: "first", uid: "first", attempt: 1, comparedOn: "ci" };
      return chainOf(withCompareJob(plan, reuse).jobs.get(compareJobId) ?? expect.unreachable())?.isolation;
    }

    expect(isolationWith(on("bash"))).toBe("Pod");
    expect(isolationWith(on("ci"))).toBeUndefined();
  });
});

test("skipped jobs and tolerated failures are kept, and a cleanup job runs", () => {
  const jobs = {
    optional: job("true", { if: "false" }),
    lint: job("lint", { "continue-on-error": true }),
    manual: job("deploy"),
    notify: job("notify", { needs: ["train", "report"], if: "always()", undoes: [] }),
  };
  const results: Record<string, JobStatus> = {
    optional: { phase: "Skipped", reason: "ConditionNotMet" },
    lint: { ...failed, continued: true },
    manual: { phase: "Skipped", reason: "SkippedByUser", continued: true },
    notify: succeeded,
  };
  expect(plan({ both: { jobs }, results })).toMatchObject({
    optional: "Keep: it was skipped in first",
    lint: "Keep: it failed in first, with continue-on-error",
    manual: "Keep: a user skipped it in first",
    notify: "Run: it needs job report, which runs",
    train: kept,
  });
});

describe("after a cleanup job without undoes has run", () => {
  const thaw = (more: JobSpec = {}) => ({ jobs: { thaw: job("thaw", { needs: "report", if: "always()", ...more }) } });
  const history = { before: thaw(), results: { thaw: succeeded } };
  const rejection = "the work of train would be kept, but the cleanup job thaw has already run";

  test.each<[string, Version]>([
    ["is unchanged", thaw()],
    ["has lost its condition", thaw({ if: "true" })],
    ["has lost its dependencies", thaw({ needs: [] })],
    ["was removed", {}],
  ])("the plan is rejected if that job %s", (_, after) => {
    expect(plan({ ...history, after })).toContain(rejection);
  });

  test("the plan is rejected after a rollback, which keeps some instances of a matrix", () => {
    const both = {
      train: job("python train.py", { strategy: { matrix: { n: [1, 2] } } }),
      ...thaw({ if: "failure()" }),
    };
    const instances = { "train.0": { ...succeeded, matrix: { n: 1 } }, "train.1": { ...failed, matrix: { n: 2 } } };
    expect(plan({ both, results: { ...instances, train: { ...failed, instances: 2 }, thaw: succeeded } })).toContain(
      rejection,
    );
  });

  test.each<[Case, string]>([
    [{ after: thaw({ undoes: [] }) }, kept],
    [{ after: thaw({ undoes: ["train"] }) }, "Run: job thaw has undone it"],
    [{ after: thaw(), reuse: { keep: ["train"] } }, kept],
    [{ after: thaw(), reuse: { rerun: ["train"] } }, "Run: you selected it"],
  ])("the user decides with %j", (decision, train) => {
    expect(plan({ ...history, ...decision })).toMatchObject({ train });
  });

  test("a job is kept if no job between it and the cleanup job runs", () => {
    const both = thaw({ needs: "train" });
    expect(plan({ both, results: { thaw: succeeded } })).toMatchObject({ train: kept });
  });
});

test("an input that may have been renamed must be set, so that it does not get its default", () => {
  const before = { inputs: { region: {} }, run: { inputs: { region: "north" } } };
  const inputs = { area: { default: "south" } };
  expect(plan({ before, after: { inputs } })).toContain("region, which the Workflow may have renamed to area");
  expect(plan({ before, after: { inputs, run: { inputs: { area: "north" } } } })).toMatchObject({ train: kept });
  expect(plan({ before })).toMatchObject({ train: kept });
  expect(plan({ after: { inputs } })).toMatchObject({ train: kept });
});

test("a selected job runs on the earlier results, and the other jobs are adopted or left out", () => {
  const both = { jobs: { plot: job("plot", { needs: "train" }), lint: job("lint") } };
  const results = { plot: succeeded, lint: succeeded };
  expect(plan({ both, results, after: { run: { onlyJobs: ["plot"] } } })).toEqual({
    train: kept,
    lint: kept,
    plot: "Run: you selected it",
    report: "LeaveOut: it would have to run, but it is not selected",
  });
});

test("a selection must include the job that undoes a running job", () => {
  const teardown = job("down", { needs: ["train", "report"], if: "always()", undoes: ["train"] });
  const selection = { both: { jobs: { teardown } }, results: { teardown: succeeded } };
  expect(plan({ ...selection, after: { run: { onlyJobs: ["report"] } } })).toBe(
    "job train would run without job teardown, which undoes it; select that job too",
  );
});

test("a plan that runs nothing is rejected, unless the user names a job", () => {
  const finished = { results: { report: succeeded }, files: ["helper.py"] };
  expect(plan(finished)).toContain("every job of first would be kept; ");
  expect(plan({ ...finished, files: ["train.py"], reuse: { keep: ["train", "report"] } })).toContain(
    "despite changes to train.py",
  );
  expect(plan({ ...finished, reuse: { rerun: ["train"] } })).toEqual({
    train: "Run: you selected it",
    report: "Run: it needs job train, which runs",
  });
});
