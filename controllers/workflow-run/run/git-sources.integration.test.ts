import { afterEach, beforeEach, expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

const named = (name: string) => ({ metadata: { name, namespace } });
const git = { repoURL: "https://git.example.com/team/app", "runs-on": "bash" };
const oldCommit = "a".repeat(40);
const newCommit = "b".repeat(40);
const artifact: ArtifactRef = {
  name: gitSourceArtifact,
  type: "Directory",
  driver: "Filesystem",
  location: { filesystem: { path: `runs/1/artifacts/${gitSourceArtifact}`, volumeClaimName: "store" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
};

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = new ActionFixture();
  await fixture.plane.create(runtimes, {
    ...named("bash"),
    spec: {
      template: { spec: { containers: [{ name: "runtime", image: "x" }] } },
      artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "store" } },
    },
  });
  await fixture.start();
});
afterEach(() => fixture.stop());

const define = (name: string, spec: WorkflowSpec) => fixture.plane.create(workflows, { ...named(name), spec });
const jobsOf = async (run: string) => (await fixture.status(run)).jobs ?? {};
const calledBy = async (id: string) => (await jobsOf("ci"))[id]?.workflowRunName ?? "";
const requestedRef = async (run: string) => (await fixture.child(run, "source", "fetch"))?.spec.source?.commitSHA;
const finishFetch = (run: string, commit: string) =>
  fixture.finish(run, "source", "fetch", "Succeeded", { outputs: { commit }, artifactRefs: [artifact] });

async function start(spec: WorkflowSpec): Promise<void> {
  await define("ci", spec);
  await fixture.plane.create(workflowRuns, { ...named("ci"), spec: { workflowRef: { name: "ci" } } });
  await fixture.plane.settle();
}

async function passBackoff(): Promise<void> {
  await fixture.plane.clock.advance(5000);
  await fixture.plane.settle();
}

async function startWithFailedFetch(jobs: WorkflowSpec["jobs"]): Promise<void> {
  await start({ source: { git }, jobs });
  for (let attempt = 1; attempt <= 3; attempt++) {
    await fixture.finish("ci", "source", "fetch", "Failed");
    await passBackoff();
  }
}

test("after a failed fetch, only a job that expects the failure can read the empty commit", async () => {
  const reader = (more: JobSpec = {}) => job(["one"], { source: "none", env: { TAG: "${{ run.commit }}" }, ...more });
  const checkout = { uses: "actions/checkout@v4", with: { repository: "team/app", ref: "${{ run.commit }}" } };
  await startWithFailedFetch({
    tag: reader(),
    checkout: reader({ if: "always()", steps: [checkout] }),
    notify: reader({ needs: "tag", if: "failure()" }),
    alert: reader({ if: "run.commit == ''" }),
  });
  expect(await jobsOf("ci")).toMatchObject({
    tag: { reason: "SourceFailed" },
    checkout: { reason: "SourceFailed" },
    notify: { phase: "Running" },
    alert: { phase: "Running" },
  });
});

test("an approval from before the run had a commit does not count for the commit of a Retry", async () => {
  await startWithFailedFetch({
    approve: { "runs-on": "bash", source: "none", steps: [{ id: "gate", suspend: {} }] },
    publish: job(["one"], { needs: "approve" }),
  });
  await fixture.requestAction("ci", "Resume", { resume: { nodeFieldSelector: "name=approve/gate" } });
  expect(await fixture.requestAction("ci", "Retry")).toMatchObject({ phase: "Succeeded" });
  await finishFetch("ci", newCommit);
  expect(await jobsOf("ci")).toMatchObject({ approve: { phase: "Suspended" }, publish: { phase: "Waiting" } });
});

test("a Retry does not keep the steps that have read the empty commit", async () => {
  const env = { COMMIT: "${{ run.commit }}" };
  await startWithFailedFetch({ report: job(["one", "two"], { if: "always()", source: "none", env }) });
  await fixture.finish("ci", "report", "one");
  await fixture.finish("ci", "report", "two", "Failed");
  const { message } = await fixture.requestAction("ci", "Retry", { retry: { fromFailedStep: true } });
  expect(message).toContain('needs job "source", which runs again');
});

async function startTwoDirectories(): Promise<{ client: string; server: string }> {
  for (const directory of ["client", "server"])
    await define(directory, { source: { git: { ...git, directory } }, jobs: { build: job(["one"]) } });
  await start({ jobs: { client: { uses: "client" }, server: { uses: "server" } } });
  return { client: await calledBy("client"), server: await calledBy("server") };
}

test("if a branch moves between two parallel fetches, the second fetches the first commit again", async () => {
  const { client, server } = await startTwoDirectories();
  await finishFetch(client, oldCommit);
  await finishFetch(server, newCommit);
  await passBackoff();
  expect(await requestedRef(server)).toBe(oldCommit);
  await finishFetch(server, oldCommit);
  expect(await fixture.status(server)).toMatchObject({ commit: oldCommit, jobs: { build: { phase: "Running" } } });
});

test("if two fetches end at once with different commits, one call fails, and a Retry gives it the other commit", async () => {
  const { client, server } = await startTwoDirectories();
  await Promise.all([finishFetch(client, oldCommit), finishFetch(server, newCommit)]);
  await passBackoff();
  expect(await jobsOf(server)).toMatchObject({ source: { phase: "Succeeded" }, build: { reason: "SourceFailed" } });
  await fixture.finish(client, "build", "one");
  await fixture.requestAction("ci", "Retry");
  expect(await requestedRef(server)).toBe(oldCommit);
});

test("the source is fetched if the env of the Workflow reads run.commit", async () => {
  await start({ source: { git }, env: { TAG: "${{ run.commit }}" }, jobs: { build: job(["one"]) } });
  expect(await jobsOf("ci")).toMatchObject({ source: { phase: "Running" } });

  await finishFetch("ci", oldCommit);

  const run = await fixture.child("ci", "build", "one");
  expect(run?.spec.env).toContainEqual({ name: "TAG", value: oldCommit });
});
