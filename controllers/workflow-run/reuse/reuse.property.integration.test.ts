/** Tests what happens between the creation of a run with `spec.reuse` and its first job. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { type ActionFixture, job, namespace, step } from "#test/support/action-fixture.ts";
import { artifactOf, forAllWithFixture, intercept } from "#test/support/fixture-property.ts";

const named = (name: string) => ({ name, namespace });
const folder = (version: number): ArtifactRef => ({
  ...artifactOf(`source_${version}`),
  type: "Directory",
  digest: `sha256:${`${version}`.repeat(64)}`,
});
const downloads = [{ ...step("one"), artifacts: [{ from: "jobs.train.artifacts.dist", path: "dist" }] }];
const pipeline: Record<string, JobSpec> = {
  train: job([], { steps: [{ name: "one", run: "python train.py" }] }),
  report: job([], { needs: ["train"], steps: downloads }),
};

async function deploy({ plane }: ActionFixture, spec: Partial<WorkflowSpec> = {}): Promise<void> {
  if (await plane.find(workflows, "w")) await plane.client.of(workflows).delete(named("w"));

  await plane.create(workflows, { metadata: named("w"), spec: { jobs: pipeline, ...spec } });
}

async function start({ plane }: ActionFixture, name: string, spec: WorkflowRunSpec = {}): Promise<void> {
  await plane.create(workflowRuns, { metadata: named(name), spec: { workflowRef: { name: "w" }, ...spec } });
  await plane.elapse(200);
}

async function prepare(fixture: ActionFixture, spec?: Partial<WorkflowSpec>, run?: WorkflowRunSpec): Promise<void> {
  await fixture.start();
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } };
  await fixture.plane.client.of(runtimes).patch(named("bash"), { spec: { artifactStore } });
  await deploy(fixture, spec);
  await start(fixture, "first", run);
}

/** The source has the files `report.py` and `train.py`, and the job has opened the second. */
const reads = { source: { listing: "files", opened: "1" } };

async function failReport(fixture: ActionFixture): Promise<void> {
  await fixture.finish("first", "train", "one", "Succeeded", { artifactRefs: [artifactOf("train")], reads });
  await fixture.finish("first", "report", "one", "Failed");
}

async function failThreeTimes(fixture: ActionFixture, id: string, stepName: string): Promise<void> {
  for (let attempt = 1; attempt <= 3; attempt++) {
    await fixture.finish("second", id, stepName, "Failed");
    await fixture.plane.elapse(5000);
  }
}

const reuse = { name: "first" };
const startedJobs = async (fixture: ActionFixture, run = "second") =>
  Object.entries((await fixture.status(run)).jobs ?? {}).flatMap(([id, { phase }]) => (phase === "Running" ? id : []));

const mismatches: Record<string, [first: WorkflowRunSpec, second: WorkflowRunSpec, problem: string | undefined]> = {
  "a trial of a regular run": [{}, { trial: {} }, undefined],
  "a trial of a trial": [{ trial: {} }, { trial: {} }, undefined],
  "a regular run of a trial": [{ trial: {} }, {}, "is a trial"],
  "the same time": [{ scheduledTime: "2027-01-01T00:00:00Z" }, { scheduledTime: "2027-01-01T00:00:00Z" }, undefined],
  "another time": [
    { scheduledTime: "2027-01-01T00:00:00Z" },
    { scheduledTime: "2027-01-02T00:00:00Z" },
    "was scheduled",
  ],
  "a new time": [{}, { scheduledTime: "2027-01-02T00:00:00Z" }, "has no scheduled time"],
  "another Workflow": [
    {},
    { trial: { workflows: { v: { jobs: pipeline } } }, workflowRef: { name: "v" } },
    "belongs to",
  ],
  "another UID": [{}, { reuse: { ...reuse, uid: "other" } }, "exists neither"],
  "another name": [{}, { reuse: { name: "other" } }, "exists neither"],
};

test("without the webhook, a run adopts only from a finished run of the same Workflow, kind and time", () =>
  forAllWithFixture(
    fc.tuple(fc.constantFrom(...Object.values(mismatches)), fc.nat(4)),
    24,
    async ([[first, second, mismatch], chance], fixture) => {
      const isFinished = chance > 0;
      await prepare(fixture, {}, first);
      if (isFinished) await failReport(fixture);

      await start(fixture, "second", { reuse, ...second });

      const problem = mismatch ?? (isFinished ? undefined : "has not finished");
      expect(await startedJobs(fixture)).toEqual(problem ? [] : ["report"]);
      if (problem === undefined) return;

      const message = expect.stringContaining(problem);
      expect(await fixture.status("second")).toMatchObject({ phase: "Failed", reason: "CannotReuse", message });
    },
  ));

const secondContinuations = fc.record({
  isFirstTrial: fc.boolean(),
  isSecondTrial: fc.boolean(),
  atOnce: fc.boolean(),
});

test("a run is continued only once, unless a regular run follows a trial", () =>
  forAllWithFixture(secondContinuations, 12, async ({ isFirstTrial, isSecondTrial, atOnce }, fixture) => {
    await prepare(fixture);
    await failReport(fixture);
    const create = (name: string, isTrial: boolean) => {
      const spec = { workflowRef: { name: "w" }, reuse, ...(isTrial && { trial: {} }) };
      return fixture.plane.create(workflowRuns, { metadata: named(name), spec });
    };
    await create("second", isFirstTrial);
    if (!atOnce) await fixture.plane.elapse(200);

    // Runs of the same second have no order, so they are of the same kind.
    const isTrial = atOnce ? isFirstTrial : isSecondTrial;
    await create("third", isTrial);
    await fixture.plane.elapse(200);

    const reasons = [(await fixture.status("second")).reason, (await fixture.status("third")).reason];
    const started = [...(await startedJobs(fixture)), ...(await startedJobs(fixture, "third"))];
    const isAllowed = isFirstTrial && !isTrial;
    expect(started).toEqual(isAllowed ? ["report", "report"] : ["report"]);
    expect(reasons.includes("CannotReuse")).toBe(!isAllowed);
  }));

/** A Retry of `pipeline` would lack its artifact, which no Run of the fixture has stored. */
const retryable = { jobs: { ...pipeline, report: job(["one"], { needs: ["train"] }) } };

test("a deleted continuation still protects its results without an archive", () =>
  forAllWithFixture(fc.boolean(), 6, async (isTrial, fixture) => {
    const spec = { reuse, ...(isTrial && { trial: {} }) };
    await prepare(fixture, retryable);
    await failReport(fixture);
    await start(fixture, "second", spec);
    await fixture.finish("second", "report", "one", "Succeeded");
    await fixture.plane.client.of(workflowRuns).delete(named("second"));
    await fixture.plane.settle();

    const message = expect.stringMatching(/second \(.*no longer in the cluster\) has already continued/);
    const rejection = { reason: "WorkflowContinued", message };
    expect(await fixture.requestAction("first", "Retry")).toMatchObject(rejection);
    const skip = { nodeFieldSelector: "job=report" };
    expect(await fixture.requestAction("first", "Skip", { skip })).toMatchObject(rejection);
    await start(fixture, "third", spec);
    expect(await fixture.status("third")).toMatchObject({ reason: "CannotReuse", message });

    await start(fixture, "regular", { reuse });
    expect(await startedJobs(fixture, "regular")).toEqual(isTrial ? ["report"] : []);
    if (isTrial) return;

    const command = `kubectl annotate workflowrun first -n ${namespace} ${annotations.continuedBy}-`;
    expect((await fixture.status("regular")).message).toContain(command);
    const removal = { metadata: { annotations: { [annotations.continuedBy]: null } } };
    await fixture.plane.client.of(workflowRuns).patch(named("first"), removal);
    await start(fixture, "anyway", { reuse });
    expect(await startedJobs(fixture, "anyway")).toEqual(["report"]);
  }));

test("a run whose confirmation was not stored continues later, or has continued nothing", () =>
  forAllWithFixture(fc.boolean(), 6, async (isStopped, fixture) => {
    await prepare(fixture, retryable);
    await failReport(fixture);
    let isDown = true;
    intercept(fixture.plane, (request) => {
      if (isDown && JSON.stringify(request.body ?? "").includes('"confirmed":true')) throw new Error("outage");
      return request;
    });
    await start(fixture, "second", { reuse });
    if (isStopped) await fixture.requestAction("second", "Terminate");

    isDown = false;
    await fixture.plane.elapse(60_000);

    expect(await startedJobs(fixture)).toEqual(isStopped ? [] : ["report"]);
    expect((await fixture.requestAction("first", "Retry")).phase).toBe(isStopped ? "Succeeded" : "Failed");
  }));

const disturbances: Record<string, [disturb: (fixture: ActionFixture) => Promise<unknown>, problem?: string]> = {
  nothing: [async () => {}],
  deletion: [({ plane }) => plane.client.of(workflowRuns).delete(named("first")), "exists neither"],
  retry: [
    ({ plane }) =>
      plane.client
        .of(workflowRuns)
        .patch(named("first"), { status: { phase: "Running", attempt: 2 } }, { subresource: "status" }),
    "was retried",
  ],
  artifacts: [
    async (fixture) => {
      const metadata = {
        annotations: { [annotations.artifactsDeleted]: (await fixture.status("first")).completionTime },
      };
      await fixture.plane.client.of(workflowRuns).patch(named("first"), { metadata });
    },
    "was deleted by a user",
  ],
};

test("no job starts if the earlier run changes just before the adoption is stored", () =>
  forAllWithFixture(fc.constantFrom(...Object.values(disturbances)), 10, async ([disturb, problem], fixture) => {
    await prepare(fixture);
    await failReport(fixture);
    let isDue = true;
    intercept(fixture.plane, async (request) => {
      if (isDue && request.path.includes("/second/") && JSON.stringify(request.body ?? "").includes("origin")) {
        isDue = false;
        await disturb(fixture);
      }

      return request;
    });
    await start(fixture, "second", { reuse });

    const status = await fixture.status("second");
    expect(isDue).toBe(false);
    expect(await startedJobs(fixture)).toEqual(problem ? [] : ["report"]);
    if (problem === undefined) return;

    expect(status).toMatchObject({ reason: "CannotReuse", message: expect.stringContaining(problem) });

    // Neither a Retry nor a reuse may trust the unconfirmed result.
    await fixture.requestAction("second", "Retry");
    await start(fixture, "third", { reuse: { name: "second" } });
    expect([...(await startedJobs(fixture)), ...(await startedJobs(fixture, "third"))]).toEqual([]);
  }));

test("no job starts if a late write reopens the earlier run after its last read", () =>
  forAllWithFixture(fc.constant(disturbances.retry?.[0]), 1, async (reopen, fixture) => {
    await prepare(fixture);
    await failReport(fixture);
    let isDue = true;
    intercept(fixture.plane, async (request) => {
      if (isDue && /"confirmed":true|continued-by/.test(JSON.stringify(request.body ?? ""))) {
        isDue = false;
        await reopen?.(fixture);
      }

      return request;
    });
    await start(fixture, "second", { reuse });
    await fixture.plane.elapse(5000);

    expect(await fixture.status("second")).toMatchObject({ message: expect.stringContaining("was retried") });
  }));

const comparisons = fc.constantFrom<{ paths: string | undefined; edits?: number[]; runs: string }>(
  { paths: '["report.py"]', edits: [0], runs: "report" },
  // An agent of 0.6.0 reports no edits.
  { paths: '["report.py"]', runs: "train" },
  { paths: '["train.py"]', edits: [1], runs: "train" },
  { paths: "[]", runs: "report" },
  { paths: "[1]", runs: "train" },
  { paths: "", runs: "train" },
  { paths: undefined, runs: "train" },
);
const interruptions = fc.constantFrom(undefined, "Stop", "Terminate");

test("the plan follows the comparison of the sources, also after a Stop and a Retry", () =>
  forAllWithFixture(
    fc.tuple(comparisons, interruptions),
    16,
    async ([{ paths, edits, runs }, interruption], fixture) => {
      await prepare(fixture, { source: { artifact: folder(1) } });
      await failReport(fixture);
      await deploy(fixture, { source: { artifact: folder(2) } });
      await start(fixture, "second", { reuse });
      if (interruption !== undefined) {
        await fixture.requestAction("second", interruption);
        await fixture.finish("second", compareJobId, "compare", "Cancelled");
        // The comparison must continue even if the selector does not name it.
        const retry = interruption === "Stop" ? { nodeFieldSelector: "job=train" } : {};
        await fixture.requestAction("second", "Retry", { retry });
        await fixture.plane.elapse(200);
      }

      expect(await startedJobs(fixture)).toEqual([compareJobId]);
      const inputs = (await fixture.child("second", compareJobId, "compare"))?.spec.artifactInputs;
      expect(inputs?.map(({ ref }) => ref)).toEqual([folder(1), folder(2)]);

      const positions = edits && { edits: JSON.stringify({ listing: "files", edits }) };
      if (paths === undefined) await failThreeTimes(fixture, compareJobId, "compare");
      else await fixture.finish("second", compareJobId, "compare", "Succeeded", { outputs: { paths, ...positions } });

      await fixture.plane.elapse(200);
      expect(await startedJobs(fixture)).toEqual([runs]);
    },
  ));

const fetches = fc.record({ failsFirst: fc.boolean(), hasMoved: fc.boolean() });

test("a Git source is compared only if its commit has changed, and a failed fetch starts no job", () =>
  forAllWithFixture(fetches, 8, async ({ failsFirst, hasMoved }, fixture) => {
    const fetch = (run: string, version: number, commit: string) =>
      fixture.finish(run, "source", "fetch", "Succeeded", {
        outputs: { commit: commit.repeat(40) },
        artifactRefs: [{ ...folder(version), name: gitSourceArtifact }],
      });
    await prepare(fixture, { source: { git: { repoURL: "https://git.example.com/team/app", "runs-on": "bash" } } });
    await fetch("first", 1, "a");
    await failReport(fixture);
    await start(fixture, "second", { reuse });
    if (failsFirst) {
      await failThreeTimes(fixture, "source", "fetch");
      expect(await fixture.status("second")).toMatchObject({ phase: "Failed", reason: "CannotReuse" });
      await fixture.requestAction("second", "Retry");
      await fixture.plane.elapse(200);
    }

    expect(await startedJobs(fixture)).toEqual(["source"]);
    await fetch("second", 2, hasMoved ? "b" : "a");
    await fixture.plane.elapse(200);
    expect(await startedJobs(fixture)).toEqual([hasMoved ? compareJobId : "report"]);
  }));

const instanceResults = fc.array(fc.boolean(), { minLength: 2, maxLength: 3 });

test("a chain of runs repeats only the failed instances, and each instance names the run in which it ran", () =>
  forAllWithFixture(fc.tuple(instanceResults, fc.boolean()), 8, async ([passes, isReversed], fixture) => {
    const values = [...passes.keys()];
    const jobs = (n: number[]) => ({
      train: job(["one"], { strategy: { matrix: { n }, "fail-fast": false } }),
      report: job(["one"], { needs: ["train"] }),
    });
    await prepare(fixture, { jobs: jobs(values) });
    for (const n of values) await fixture.finish("first", `train.${n}`, "one", passes[n] ? "Succeeded" : "Failed");
    if (!passes.includes(false)) await fixture.finish("first", "report", "one", "Failed");

    const order = isReversed ? values.toReversed() : values;
    await deploy(fixture, { jobs: jobs(order) });
    await start(fixture, "second", { reuse });
    for (const [index, n] of order.entries()) if (!passes[n]) await fixture.finish("second", `train.${index}`, "one");
    await fixture.finish("second", "report", "one", "Failed");
    await start(fixture, "third", { reuse: { name: "second" } });

    const { jobs: third = {} } = await fixture.status("third");
    expect(await startedJobs(fixture, "third")).toEqual(["report"]);
    expect(values.map((index) => third[`train.${index}`])).toMatchObject(
      order.map((n) => ({ phase: "Succeeded", matrix: { n }, origin: { name: passes[n] ? "first" : "second" } })),
    );
  }));

test("a run whose fix removes the failed instance succeeds only after it has confirmed its results", () =>
  forAllWithFixture(fc.nat(1), 3, async (failing, fixture) => {
    const jobs = (n: number[]) => ({ train: job(["one"], { strategy: { matrix: { n }, "fail-fast": false } }) });
    await prepare(fixture, { jobs: jobs([0, 1]) });
    for (const n of [0, 1]) await fixture.finish("first", `train.${n}`, "one", n === failing ? "Failed" : "Succeeded");
    await deploy(fixture, { jobs: jobs([1 - failing]) });
    await start(fixture, "second", { reuse });

    expect(await fixture.status("second")).toMatchObject({ phase: "Succeeded", reuse: { confirmed: true } });
  }));

test("a run that cannot read the earlier run reports that, and continues when it can", () =>
  forAllWithFixture(fc.constant(undefined), 1, async (_, fixture) => {
    await prepare(fixture);
    await failReport(fixture);
    let isDown = true;
    intercept(fixture.plane, (request) => {
      if (isDown && request.path.endsWith("/workflowruns/first")) throw new Error("no connection");
      return request;
    });
    await start(fixture, "second", { reuse });

    const message = expect.stringContaining("could not read WorkflowRun first");
    expect(fixture.recordedEvents).toContainEqual(expect.objectContaining({ reason: "ReusedRunUnavailable", message }));
    isDown = false;
    await fixture.plane.elapse(5000);
    expect(await startedJobs(fixture)).toEqual(["report"]);
  }));

test("a gate warns its approvers of outdated results, and a Retry can use or repeat a kept job", () =>
  forAllWithFixture(fc.tuple(fc.boolean(), fc.boolean()), 6, async ([isEdited, repeats], fixture) => {
    const approve = job([], { needs: ["report"], steps: [{ name: "gate", suspend: { message: "Publish?" } }] });
    await prepare(fixture, { jobs: { ...pipeline, approve } });
    await failReport(fixture);
    await deploy(fixture, { jobs: { ...pipeline, approve, ...(isEdited && { train: job(["one"]) }) } });
    await start(fixture, "second", { reuse: { ...reuse, keep: ["train"] } });
    await fixture.finish("second", "report", "one", "Failed");

    const retry = repeats ? { nodeFieldSelector: "job=train", restartSuccessful: true } : {};
    expect(await fixture.requestAction("second", "Retry", { retry })).toMatchObject({ phase: "Succeeded" });
    await fixture.plane.elapse(200);
    if (repeats) await fixture.finish("second", "train", "one", "Succeeded", { artifactRefs: [artifactOf("again")] });

    const report = await fixture.child("second", "report", "one");
    expect(report?.spec.artifactInputs?.[0]?.ref).toEqual(artifactOf(repeats ? "again" : "train"));

    await fixture.finish("second", "report", "one");
    const warning = " (Warning: the results of train come from an earlier run, before changes to its definition.)";
    expect((await fixture.status("second")).jobs?.approve?.message).toBe(
      `Publish?${isEdited && !repeats ? warning : ""}`,
    );
  }));

test("a run with onlyJobs succeeds without the outputs of the jobs that it leaves out", () =>
  forAllWithFixture(fc.constantFrom("train", "report"), 3, async (selected, fixture) => {
    const report = job(["one"], { needs: ["train"], outputs: { url: "done" } });
    const outputs = { url: { value: "${{ jobs.report.outputs.url }}" } };
    await prepare(fixture, { jobs: { ...pipeline, report }, outputs }, { trial: {}, onlyJobs: [selected] });
    await fixture.finish("first", "train", "one");
    if (selected === "report") await fixture.finish("first", "report", "one");

    const status = await fixture.status("first");
    expect([status.phase, status.outputs?.url || undefined]).toEqual([
      "Succeeded",
      selected === "report" ? "done" : undefined,
    ]);
    expect(status.jobs?.report?.reason).toBe(selected === "report" ? undefined : "LeftOut");
  }));
