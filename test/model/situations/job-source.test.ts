/** The rules are in docs/concepts/code.md#code-from-git. */
import { expect } from "vitest";
import type { FetchedSource } from "#api/kinds/git-source.ts";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { maxGitSources } from "#api/sources/git.ts";
import { artifact, job, step } from "../arrangements/workflow-fixture.ts";
import { booleans, namesOf, testCombinations } from "./job-combinations.ts";
import { cannotStart, claimStore, compiled, containing, now, owner, runtimeWith } from "./job-objects.ts";

const git = { repoURL: "https://git.example.com/team/app", "runs-on": "bash" };
const commit = "a".repeat(40);
const files = { ...artifact("kruntimes-git-source"), type: "Directory" } as const;
const own: FetchedSource = { git: { ...git, commitSHA: "HEAD" }, commit, artifact: files };
const fetched: JobStatus = { phase: "Succeeded", outputs: { commit }, artifacts: { [files.name]: files } };
const waiting: JobStatus = { phase: "Waiting" };
const withStore = { runtimeOf: () => runtimeWith({ artifactStore: claimStore }) };
const readCommit = "${{ run.commit }}";

const inDirectory = (commit: string): FetchedSource => ({ ...own, git: { ...own.git, directory: "docs" }, commit });
const unrelated = (length: number): FetchedSource[] =>
  Array.from({ length }, (_, index) => ({
    git: { ...own.git, ...(index % 2 ? { commitSHA: `v${index}` } : { repoURL: `${git.repoURL}${index}` }) },
    commit: "c".repeat(40),
    artifact: files,
  }));

interface Fetch {
  readonly job?: JobStatus;
  /** The sources of the top-level run. */
  readonly sources?: FetchedSource[];
  readonly hasCommit?: true;
  readonly failure?: string;
}

const invalidResult = "job source has no valid result";
const fetches = {
  "is not listed": {},
  "is running": { job: { phase: "Running" } },
  "has failed": { job: { phase: "Failed", reason: "Timeout" }, failure: "job source did not succeed (Timeout)" },
  "was stopped": { job: { phase: "Skipped", reason: "Stopped" }, failure: "job source did not succeed (Stopped)" },
  "has no result": { job: { phase: "Succeeded" }, failure: invalidResult },
  "has no files": { job: { ...fetched, artifacts: {} }, failure: invalidResult },
  "has a short commit": { job: { ...fetched, outputs: { commit: "abc" } }, failure: invalidResult },
  "has text around the commit": { job: { ...fetched, outputs: { commit: `x${commit}` } }, failure: invalidResult },
  "is not recorded yet": { job: fetched },
  "is recorded only by the top-level run": { job: fetched, sources: [...unrelated(2), own] },
  "was left out": { job: { phase: "Skipped", reason: "LeftOut" }, sources: [own] },
  "is recorded": { job: fetched, sources: [...unrelated(2), own], hasCommit: true },
  "agrees with another directory": { job: fetched, sources: [...unrelated(2), inDirectory(commit)] },
  "disagrees with another directory": {
    job: fetched,
    sources: [...unrelated(2), inDirectory("b".repeat(40))],
    failure: `HEAD was fetched at commit ${commit}, but another Workflow of the run uses commit bbbb`,
  },
  "is the last source that fits": { job: fetched, sources: unrelated(maxGitSources - 1) },
  "is one source too many": { job: fetched, sources: unrelated(maxGitSources), failure: "a run can use at most" },
} satisfies Record<string, Fetch>;

const kinds = {
  steps: ["job", job([step("test")]), "Queued"],
  matrix: ["job-matrix", job([step("test")], { strategy: { matrix: { n: [1, 2] } } }), "Running"],
  batch: ["job-workflow", { "runs-on": "bash", batch: { completions: 1, run: "true" } }, "Queued"],
  call: ["job-workflow", { uses: "inner" }, "Queued"],
} as const;

const unused = { receivesFiles: false, readsCommit: false, expectsFailure: false, hasCheckout: false };

testCombinations(
  "whether a job waits for its Git source, starts, or fails",
  { kind: namesOf(kinds), fetch: namesOf(fetches), wantsFiles: booleans, isCalled: booleans },
  ({ kind, fetch, wantsFiles, isCalled }) => {
    const [statechart, spec, started] = kinds[kind];
    const { job: source, sources = [], hasCommit, failure }: Fetch = fetches[fetch];
    const build: JobSpec = { ...spec, ...(!wantsFiles && kind !== "call" && { source: "none" }) };
    const root = { ...owner, status: { phase: "Running" as const, gitSources: sources } };
    const ownSources = isCalled ? (hasCommit ? [own] : []) : sources;

    const isPending = !hasCommit && failure === undefined;
    const receivesFiles = wantsFiles && kind !== "call";
    const message = containing(`the source is not available: ${failure}`);
    return {
      statechart,
      status: waiting,
      objects: {
        plan: compiled({ source: { git }, jobs: { build } }),
        jobs: source ? { source } : {},
        run: { ...(ownSources.length > 0 && { gitSources: ownSources }), ...(hasCommit && { commit }) },
        observed: { ...withStore, ...(isCalled && { root }) },
      },
      reports: {
        NEEDS_SEEN: { needs: [], ...(isPending && { isSourcePending: true }), now },
        SOURCE_FAILED: failure !== undefined && { ...unused, receivesFiles, message, now },
      },
      leadsTo: isPending ? "Waiting" : failure && receivesFiles ? "Failed SourceFailed" : started,
    };
  },
);

const second = (more: Partial<StepSpec>): JobSpec => job([step("first"), { ...step("second"), ...more }]);
const from = (value: string) => `jobs.first.artifacts.a${value}`;

/** Each job reads a value in one place. */
const readers = {
  "the Workflow's env": () => second({}),
  env: (value) => ({ ...second({}), env: { A: "a", B: value } }),
  outputs: (value) => ({ ...second({}), outputs: { a: value } }),
  "continue-on-error": (value) => ({ ...second({}), "continue-on-error": value.replace(" }}", " == 'x' }}") }),
  "runs-on": (value) => ({ ...second({}), "runs-on": `bash${value}` }),
  script: (value) => second({ run: `echo "${value}"` }),
  "an Action": () => job([step("first"), { name: "second", uses: "build" }]),
  "a step's if": (value) => second({ if: value }),
  "a step's env": (value) => second({ env: { A: value } }),
  "a step's continue-on-error": (value) => second({ "continue-on-error": value }),
  "an artifact's name": (value) =>
    second({
      artifacts: [
        { from: "inputs.file", path: "a" },
        { from: from(value), path: "b" },
      ],
    }),
  "the env of a batch": (value) => ({ ...kinds.batch[1], env: { A: value } }),
  "batch.itemsFrom": (value) => ({ "runs-on": "bash", batch: { itemsFrom: from(value), run: "true" } }),
  with: (value) => ({ uses: "custom", with: { x: value } }),
  "a passed artifact": (value) => ({ uses: "custom", with: { file: { from: from(value) } } }),
  "the Workflow's env, for a call": () => ({ uses: "custom" }),
} satisfies Record<string, (value: string) => JobSpec>;

const inputs = { x: {}, file: { type: "artifact" } } as const;
const checkout = { uses: "actions/checkout@v4", with: { repository: "team/app" } };
const otherAction = { uses: "actions/cache@v4", with: { path: "a", key: "a" } };

testCombinations(
  "which jobs read the commit of a failed fetch",
  {
    place: namesOf(readers),
    value: [readCommit, "${{ run.name }}"],
    condition: [undefined, "true", "always()", "run.commit == ''"],
    lastStep: [undefined, checkout, otherAction],
  },
  ({ place, value, condition, lastStep }) => {
    const { steps, ...spec }: JobSpec = readers[place](value);
    if (steps === undefined && lastStep !== undefined) return undefined;

    const build: JobSpec = {
      ...spec,
      needs: ["first"],
      ...(steps && { steps: lastStep ? [...steps, lastStep] : steps }),
      ...(condition && { if: condition }),
      ...(spec.uses === undefined && { source: "none" }),
    };
    const env = place.startsWith("the Workflow's env") ? { A: value } : {};
    const first = job([step("test")]);
    const action = { steps: [{ run: `echo "${value}"` }] };

    const isInCondition = condition === "run.commit == ''";
    return {
      statechart: steps ? "job" : "job-workflow",
      status: waiting,
      objects: {
        plan: compiled({ source: { git }, inputs, env, jobs: { first, build } }, action, {
          inputs,
          jobs: { first },
        }),
        jobs: { source: { phase: "Failed" }, first: { phase: "Succeeded" } },
      },
      reports: {
        SOURCE_FAILED: {
          receivesFiles: false,
          // A called Workflow does not inherit variables.
          readsCommit: isInCondition || (value === readCommit && place !== "the Workflow's env, for a call"),
          expectsFailure: isInCondition || condition === "always()",
          hasCheckout: lastStep === checkout,
          message: containing("job source did not succeed"),
          now,
        },
      },
    };
  },
);

const refs = {
  valid: ['"HEAD"', undefined],
  empty: ['""', "source.git.commitSHA"],
  "too long": [JSON.stringify("a".repeat(1000)), "source.git.commitSHA: the value has more than"],
  "an invalid expression": ["{", "source.git.commitSHA: "],
} as const;

testCombinations(
  "whether the source job can start",
  { ref: namesOf(refs), store: ["no Runtime", "none", "claim"], isFetched: booleans, envReadsCommit: booleans },
  ({ ref, store, isFetched, envReadsCommit }) => {
    const [json, refError] = refs[ref];
    const plan = compiled({
      inputs: { ref: {} },
      source: { git: { ...git, commitSHA: "${{ fromJSON(inputs.ref) }}" } },
      env: envReadsCommit ? { TAG: readCommit } : {},
      jobs: { build: job([step("test")]) },
    });
    const runtime = runtimeWith(store === "claim" ? { artifactStore: claimStore } : {});
    const root = { ...owner, status: { phase: "Running" as const, gitSources: isFetched ? [own] : unrelated(2) } };

    const error = refError ?? (store === "none" ? "Runtime bash cannot store the source" : undefined);
    const isLeftOut = isFetched && ref === "valid";
    return {
      status: waiting,
      objects: {
        plan,
        id: "source",
        inputs: { ref: json },
        observed: { root, runtimeOf: () => (store === "no Runtime" ? undefined : runtime) },
      },
      reports: {
        NEEDS_SEEN: { needs: [], now },
        IF_EVALUATED: expect.objectContaining(isLeftOut ? { fetchedCommit: commit } : { value: true }),
        SOURCE_FAILED: false,
        CANNOT_START: error !== undefined && cannotStart("SourceFailed", error),
      },
      leadsTo: isLeftOut ? "Skipped LeftOut" : error ? "Failed SourceFailed" : "Queued",
    };
  },
);

const receivers = {
  steps: kinds.steps[1],
  "a gate and a step": job([{ name: "gate", suspend: {} }, step("test")]),
  "a cache": job([{ uses: "actions/cache@v4", with: { path: "built", key: "built" } }]),
  "only a gate": job([{ name: "gate", suspend: {} }]),
  "source: none": { ...kinds.steps[1], source: "none" },
  batch: kinds.batch[1],
  "a Python batch": { "runs-on": "bash", batch: { completions: 1, run: "#!/usr/bin/env python3\nprint(1)" } },
} satisfies Record<string, JobSpec>;

const reused = { name: "earlier", uid: "earlier" };
const earlierJobs = {
  "no job": undefined,
  "a job that ran": { phase: "Succeeded", startTime: "2026-01-01T00:00:00Z" },
  "a job without a start": { phase: "Succeeded" },
  "a kept job": { phase: "Succeeded", origin: reused },
  "a retried job": {
    phase: "Succeeded",
    opened: { runAttempt: 2, attempt: 2 },
    attempts: [{ number: 1, phase: "Failed", startTime: "2026-01-01T00:00:00Z" }],
  },
} satisfies Record<string, JobStatus | undefined>;

testCombinations(
  "a Runtime that cannot read the source",
  {
    receiver: namesOf(receivers),
    store: ["no Runtime", "none", "claim"],
    isGit: booleans,
    after: namesOf(earlierJobs),
  },
  ({ receiver, store, isGit, after }) => {
    const first: JobStatus | undefined = earlierJobs[after];
    const build: JobSpec = { ...receivers[receiver], ...(first && { needs: ["first"] }) };
    const source = isGit ? { git } : { artifact: files, install: { language: "python" as const } };
    const runtime = runtimeWith(store === "claim" ? { artifactStore: claimStore } : {});
    const readsFiles = receiver !== "only a gate" && receiver !== "source: none";
    return {
      statechart: build.batch ? "job-workflow" : "job",
      status: waiting,
      objects: {
        plan: compiled({ source, jobs: { first: kinds.steps[1], build } }),
        jobs: first ? { first } : {},
        run: {
          ...(isGit && { commit, gitSources: [own] }),
          ...((first?.origin ?? first?.opened) && { reuse: { ...reused, attempt: 1, confirmed: true } }),
        },
        observed: { runtimeOf: () => (store === "no Runtime" ? undefined : runtime) },
      },
      reports: {
        CANNOT_START: readsFiles && store === "none" && cannotStart("ArtifactStoreMismatch", "the Workflow's source"),
      },
    };
  },
);
