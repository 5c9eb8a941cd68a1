import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { artifactState } from "#api/artifacts/expiry.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { apiVersion } from "#api/labels.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { type GitServer, startGitServer } from "./support/git-server.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const login = { username: "ada", password: "correct-horse" };
const named = (name: string) => ({ metadata: { name, namespace } });
const secret = () => ({ ...named("git"), stringData: { ...login, "ca.crt": git.ca } });

let cluster: TestCluster;
let git: GitServer;
beforeAll(async () => {
  git = await startGitServer({ login, commits: [{ README: "" }] });
  await git.push(`mkdir -p app/bin; cd app; echo start > version; printf '#!/bin/sh\\ncat current' > bin/show
    chmod +x bin/show; ln -s version current; ln -s bin tools; ln -s ../README outside
    printf 'version https://git-lfs.github.com/spec/v1\\noid sha256:%064d\\nsize 5\\n' 0 > model
    mkdir vendor; cd ..; git update-index --add --cacheinfo "160000,$(git rev-parse HEAD),app/vendor"`);
  cluster = await TestCluster.start();
  await cluster.create(secrets, secret());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ secrets: ["git"] }));
});
afterAll(async () => {
  await cluster?.stop();
  await git?.[Symbol.asyncDispose]();
});

const krt = (...args: string[]) => krtInProcess(`${cluster.directory}/kubeconfig`, args);
const release = (version: string, branch?: string) => git.push(`echo ${version} > app/version`, branch);
const source = (more: object = { directory: "app" }) => ({
  git: { repoURL: git.url, credentialsSecretName: "git", "runs-on": "bash", ...more },
});
const job = (run: string, more: JobSpec = {}): JobSpec => ({
  "runs-on": "bash",
  steps: [{ id: "main", run }],
  ...more,
});
const reporter = (more: JobSpec = {}, command = "tools/show") =>
  job(`echo "saw=$(${command}) \${{ run.commit }}" >> "$KRUNTIME_OUTPUTS"`, {
    outputs: { saw: "${{ steps.main.outputs.saw }}" },
    ...more,
  });
const saw = (version: string, commit: string) => ({ outputs: { saw: `${version} ${commit}` } });

async function start(name: string, spec: WorkflowSpec): Promise<void> {
  await cluster.create(workflows, { ...named(name), spec });
  await cluster.create(workflowRuns, { ...named(name), spec: { workflowRef: { name } } });
}

async function retry(name: string, ...flags: string[]) {
  const { out, err } = await krt("workflow", "retry", name, ...flags);
  expect(out + err).toContain("restarted");
  return (await cluster.workflowFinished(name)).status;
}

test("every Retry keeps the commit, unless an input selects another ref", async () => {
  const first = await release("one");
  await start("pinned", {
    inputs: { ref: { default: "main" } },
    source: source({ directory: "app", commitSHA: "${{ inputs.ref }}" }),
    jobs: { test: reporter(), publish: reporter({ needs: "test" }), fail: job("false") },
  });
  const original = { commit: first, jobs: { test: saw("one", first), publish: saw("one", first) } };
  expect((await cluster.workflowFinished("pinned")).status).toMatchObject(original);
  expect((await krt("workflow", "describe", "pinned")).out).toContain(`at commit ${first}`);
  const { err } = await krt("workflow", "logs", "pinned");
  for (const text of [`at commit ${first}`, "the source: outside", "pointers: model", "empty: vendor"])
    expect(err).toContain(text);

  await release("two");
  expect(await retry("pinned", "--restart-successful", "--node-field-selector", "type=Job")).toMatchObject(original);
  const fix = await release("fix", "fix");
  expect(await retry("pinned", "--set", "ref=fix")).toMatchObject({
    commit: fix,
    jobs: { test: saw("fix", fix), publish: saw("fix", fix) },
  });
  expect(await retry("pinned", "--set", "ref=main")).toMatchObject(original);
});

test("a run that reuses another commit finds the changed files, and keeps a job with a warning on request", async () => {
  const app = "mkdir -p fix; cd fix; ";
  await git.push(`${app} echo 'echo 7 > "$KRUNTIME_ARTIFACTS_DIR/model"' > train.sh; echo false > report.sh
    echo 1 > removed; echo 1 > mode; echo 1 > same; ln -s same link`);
  const steps = [{ artifacts: [{ from: "jobs.train.artifacts.model", path: "model" }], run: "bash report.sh" }];
  await start("fix", {
    source: source({ directory: "fix" }),
    jobs: { train: job("bash train.sh"), report: { needs: "train", "runs-on": "bash", steps } },
  });
  const first = await cluster.workflowFinished("fix");
  await git.push(
    `${app} echo 'grep 7 model' > report.sh; rm removed; chmod +x mode; ln -sf mode link; touch 'new file'`,
  );

  const spec = { workflowRef: { name: "fix" }, reuse: { name: "fix", keep: ["train"] } };
  await cluster.create(workflowRuns, { ...named("fixed"), spec });

  const changes = ["link", "mode", "new file", "removed"];
  const changedFiles = [...changes, "report.sh"];
  expect((await cluster.workflowFinished("fixed")).status).toMatchObject({
    phase: "Succeeded",
    progress: "3/3",
    reuse: { changedFiles, jobs: [{ id: "train", decision: "Keep", changes }, { decision: "Run" }] },
    jobs: { train: { origin: { name: "fix" }, artifacts: first.status?.jobs?.train?.artifacts } },
  });
});

test("called Workflows get the commit from before a gate, even if their callers have no source", async () => {
  const commit = await release("tested");
  const outputs = { saw: { value: "${{ jobs.a.outputs.saw }}" } };
  const called = {
    inner: { source: source(), jobs: { a: reporter() } },
    middle: { jobs: { a: { uses: "inner" } } },
    whole: { source: source({}), jobs: { a: reporter({}, "test ! -e .git && ! env | grep horse && cat app/version") } },
  };
  for (const [name, spec] of Object.entries(called))
    await cluster.create(workflows, { ...named(name), spec: { ...spec, outputs } });
  await start("calls", {
    jobs: {
      test: { uses: "middle", strategy: { matrix: { part: [1, 2] } } },
      approve: { needs: "test", "runs-on": "bash", steps: [{ id: "gate", suspend: {} }] },
      publish: { needs: "approve", uses: "inner" },
      other: { needs: "approve", uses: "whole" },
    },
  });
  await cluster.until(workflowRuns, "calls", ({ status }) => status?.jobs?.approve?.phase === "Suspended");
  await release("untested");
  await krt("workflow", "resume", "calls", "--node-field-selector", "name=approve/gate");
  const { status } = await cluster.workflowFinished("calls");
  const tested = saw("tested", commit);
  expect(status?.jobs).toMatchObject({ test: tested, publish: tested, other: tested });
  const artifact = status?.gitSources?.[0]?.artifact ?? expect.unreachable();
  const { completionTime = "" } = status ?? {};
  expect(artifactState(artifact, { completionTime, deletedUpTo: completionTime }, Date.now())).toBe("Available");
  const child = await cluster.get(workflowRuns, status?.jobs?.publish?.workflowRunName ?? "");
  expect(child.status).toMatchObject({ jobs: { source: { phase: "Skipped" } }, gitSources: [status?.gitSources?.[0]] });
});

test("a failed fetch fails the jobs that need files, starts the notification, and can only be retried", async () => {
  const notify = job(`test "\${{ join(needs.*.result) }}" = failure`, {
    needs: "report",
    if: "failure()",
    source: "none",
  });
  await start("late", {
    source: source({ directory: "app", commitSHA: "late" }),
    jobs: { report: reporter(), notify },
  });
  expect((await cluster.workflowFinished("late")).status).toMatchObject({
    reason: "SourceFailed",
    message: expect.stringContaining("could not fetch late"),
    jobs: { source: { attempt: 3 }, report: { phase: "Failed" }, notify: { phase: "Succeeded" } },
  });
  expect((await krt("workflow", "skip", "late", "--job", "source")).err).toContain("other jobs need its files");
  const commit = await release("late", "late");
  expect(await retry("late", "--node-field-selector", "name=report")).toMatchObject({
    phase: "Succeeded",
    jobs: { report: saw("late", commit), notify: { phase: "Skipped" } },
  });
});

test("krt local run fetches with a Secret from the files", async () => {
  await release("on-a-laptop");
  const objects = [
    { apiVersion: "v1", kind: "Secret", ...secret() },
    { apiVersion, kind: "Workflow", ...named("local"), spec: { source: source(), jobs: { a: job("tools/show") } } },
  ];
  const file = `${cluster.directory}/local.yaml`;
  await writeFile(file, objects.map((object) => JSON.stringify(object)).join("\n---\n"));
  const { out, err } = await krt("local", "run", file, "--follow");
  expect(out + err).toContain("on-a-laptop");
});

test.each([
  [{ "runs-on": "missing" }, /job source.* cannot run/],
  [{ credentialsSecretName: "other" }, /does not list Secret other/],
  [{ directory: "app/tools" }, /has no directory "app.tools"/],
])("a trial with the source %j explains the problem", async (settings, message) => {
  const file = `${cluster.directory}/trial.yaml`;
  const spec = { source: source(settings), jobs: { a: job("true") } };
  await writeFile(file, JSON.stringify({ apiVersion, kind: "Workflow", ...named("trial"), spec }));
  const { out, err } = await krt("workflow", "run", "-f", file, "--follow");
  expect(out + err).toMatch(message);
});

test("a Retry names its old commit, and a dry run of --reuse compares it with the branch", async () => {
  const old = await release("broken");
  await start("moved", { source: source(), jobs: { load: job("true"), check: job("grep fixed version") } });
  await cluster.workflowFinished("moved");
  await release("fixed");

  const { out } = await krt("workflow", "retry", "moved", "--dry-run");
  expect(out).toContain(`the Git source stays at commit ${old.slice(0, 7)}`);
  expect(out).toContain(`\`krt workflow run --reuse moved -n ${namespace}\``);

  const plan = /keep +load .*\n.*Changed files: version\n/s;
  expect(await krt("workflow", "run", "--reuse", "moved", "--dry-run")).toMatchObject({
    code: 0,
    out: expect.stringMatching(plan),
  });
  expect(await krt("workflow", "run", "--reuse", "moved", "--follow")).toMatchObject({
    code: 0,
    out: expect.stringMatching(/keep +load .*\n.*version/s),
  });
});
