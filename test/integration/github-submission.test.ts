/** Submits GitHub files from several branches and repositories to one namespace. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import type { Repository } from "#cli/environment.ts";
import { fakeFiles } from "#cli/testing/fake-environment.ts";
import { plannedJobs } from "#console/server/planned-jobs.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  // Without Pods, every run stays in progress.
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec: { ...spec, replicas: 0 } });
});
afterAll(() => cluster.stop());

const shop = {
  directory: "/src",
  sha: "abc",
  branch: "main",
  defaultBranch: "main",
  origin: "https://one.example/team/shop.git",
};

/** Returns NAME.yml, whose only job calls NAME-lib.yml. The jobs in both files have the ID `job`. */
function filesOf(name: string, job: string, repository: Repository) {
  const files = fakeFiles({
    [`/src/${name}.yml`]: `on: {push: , schedule: [{cron: "0 3 29 2 *"}]}
concurrency: {group: ${name}, cancel-in-progress: true}
jobs: {${job}: {uses: ./${name}-lib.yml}}`,
    [`/src/${name}-lib.yml`]: `on: workflow_call\njobs: {${job}: {runs-on: bash, steps: [{run: x}]}}`,
  });
  return { ...files, repositoryOf: async () => repository };
}

async function submit(name: string, job: string, repository: Repository = shop, ...flags: string[]) {
  const args = ["workflow", "run", "-f", `/src/${name}.yml`, ...flags];
  const { code, out, err } = await krtInProcess(cluster.cluster.kubeconfig, args, {
    files: filesOf(name, job, repository),
  });
  expect(code, err).toBe(0);
  const run = await cluster.until(workflowRuns, out.trim(), ({ status }) => status?.jobs?.[job]?.phase === "Running");
  return { run, err };
}

async function deploy(name: string, job: string, repository: Repository = shop) {
  const { kubeconfig } = cluster.cluster;
  const files = filesOf(name, job, repository);
  const { out } = await krtInProcess(kubeconfig, ["workflow", "import", `/src/${name}.yml`], { files });
  return krtInProcess(kubeconfig, ["workflow", "deploy", "-f", "/ci.yaml"], { files: fakeFiles({ "/ci.yaml": out }) });
}

const stored = async (name: string) => (await cluster.get(workflows, name)).spec;

test.each<[string, Repository, string[]]>([
  ["default", shop, []],
  ["branch", { ...shop, branch: "topic" }, []],
  ["selection", shop, ["--job", "trial"]],
])("a trial (%s) runs its own files, and leaves the stored Workflows unchanged", async (name, repository, flags) => {
  await deploy(name, "reviewed");
  const before = [await stored(name), await stored(`${name}-lib`)];
  const { run } = await submit(name, "trial", repository, ...flags);
  expect([await stored(name), await stored(`${name}-lib`)]).toEqual(before);
  const child = async () =>
    (await cluster.client.of(workflowRuns).list({ namespace })).items.find(
      ({ metadata }) => metadata.ownerReferences?.[0]?.uid === run.metadata.uid,
    );
  await expect
    .poll(async () => Object.keys((await child())?.status?.jobs ?? {}), { timeout: 30_000 })
    .toEqual(["trial"]);
  expect(await plannedJobs(cluster.client, namespace, (await child())?.metadata.name ?? "", String)).toMatchObject([
    { id: "trial" },
  ]);
});

test("only a deployment stores a schedule, and a run names the command that deploys its file", async () => {
  expect((await submit("new", "trial")).err).toContain("krt workflow import /src/new.yml | krt workflow deploy -f -");
  expect((await submit("new", "trial", shop, "--var", "A=1")).err).toContain("import /src/new.yml --var ... |");
  await expect(stored("new")).rejects.toMatchObject({ code: 404 });

  expect((await deploy("new", "merged")).out).toContain('schedule "0 3 29 2 *" (UTC) is active');
  expect(await stored("new")).toMatchObject({ on: { schedule: [{}] }, jobs: { merged: {} } });
});

test("repositories that submit the same file name at the same time get separate groups", async () => {
  const origins = [
    shop.origin,
    "https://one.example/team/blog",
    "https://two.example/team/shop",
    "git://three.example/team/shop",
    "me@four.example:team/shop",
  ];
  const all = await Promise.all(origins.map((origin, n) => submit("same", `job${n}`, { ...shop, origin })));
  expect(new Set(all.map(({ run }) => run.status?.concurrency?.[0]?.group)).size).toBe(origins.length);
});

test("a deployment replaces the Workflows of its own repository, but not those of another", async () => {
  await deploy("owned", "first");
  expect(await deploy("owned", "second", { ...shop, origin: "git@one.example:Team/shop.git" })).toMatchObject({
    code: 0,
  });

  const other = await deploy("owned", "third", { ...shop, origin: "https://one.example/team/blog" });
  expect(other.err).toContain("belongs to the repository one.example/team/shop");
  for (const name of ["owned", "owned-lib"]) expect(Object.keys((await stored(name)).jobs)).toEqual(["second"]);
});

test("a run with an invalid or unused definition is rejected", async () => {
  await deploy("checked", "a");
  const create = (fields: Record<string, unknown>) =>
    cluster.create(workflowRuns, {
      metadata: { name: "invalid", namespace },
      spec: { workflowRef: { name: "checked" }, github: { context: {}, workflows: fields } },
    });
  await expect(create({ checked: { github: {}, jobs: 1 } })).rejects.toThrow(/workflows.checked.*jobs must be object/);
  await expect(create({ checked: null })).rejects.toThrow("workflows.checked");
  await expect(create({ other: await stored("checked") })).rejects.toThrow(/workflows.other.*does not use/);
});
