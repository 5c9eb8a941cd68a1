/**
 * Replaces the Pods of running jobs on three nodes, with the two-command installation and its default timeouts. The
 * tests are independent, so you can select one with `-t`.
 */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { podContainers, podPaths } from "#api/runtimes/pod-layout.ts";
import { findCondition } from "#api/status/conditions.ts";
import { pendingRestore, pendingSave } from "#api/workspaces/save.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { inPod } from "#test/cluster/inside.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import { drainNode, killContainer, nodeNames } from "#test/cluster/nodes.ts";
import { bashRun, clientAs, finished, podsOf } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, kubectl, testNamespace, until } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { PageShell } from "#test/support/task-page.ts";

const runtime = "python";
const timeoutMs = 900_000;
const storeLabels = { [labels.name]: "artifact-store" };
const gate = { name: "gate", suspend: {} };

let shell: PageShell;
let client: Client;
let namespace: string;

const krt = (command: string) => shell.run(`krt -n ${namespace} ${command}`);
const step = (id: string, run: string, more: object = {}) => ({ id, shell: "bash", run, ...more });

/** The Runtime prefers the store's node, because draining both together is the hardest case. */
async function install(memory: string): Promise<void> {
  const podAffinityTerm = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: storeLabels } };
  const affinity = {
    podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] },
  };
  const python = { replicas: 1, runs: 6, affinity, resources: { limits: { memory } } };
  await shell.writeFile(
    "values.json",
    JSON.stringify({ runtimes: { python, bash: { replicas: 1 }, node: { enabled: false } } }),
  );
  await shell.run(`scripts/install.sh "$REGISTRY" --tag test -n ${namespace} --runtimes-values values.json`);
}

const podsWith = async (labelSelector: string, where = namespace): Promise<Pod[]> =>
  (await client.of(pods).list({ namespace: where, labelSelector })).items;
const storePods = () => podsWith(`${labels.name}=artifact-store`);

async function jobWhen(name: string, holds: (job: JobStatus) => unknown): Promise<JobStatus> {
  const { status } = await until(
    client,
    workflowRuns,
    { namespace, name },
    ({ status }) => Boolean(status?.completionTime ?? (status?.jobs?.job && holds(status.jobs.job))),
    timeoutMs,
  );
  return status?.jobs?.job ?? expect.unreachable(status?.message);
}

const hasPrepared = ({ steps }: JobStatus) => steps?.find(({ name }) => name === "prepare")?.phase === "Succeeded";

const startJob = (name: string, steps: NonNullable<JobSpec["steps"]>) =>
  client
    .of(workflowRuns)
    .create({ metadata: { namespace, name }, spec: { jobs: { job: { "runs-on": runtime, steps } } } });

async function expectEachStepOnce(name: string): Promise<JobStatus> {
  const job = await jobWhen(name, () => false);
  expect(job, `${name}: ${job.message}`).toMatchObject({ phase: "Succeeded", attempt: 1 });
  const { items } = await client.of(runs).list({ namespace, labelSelector: `${labels.workflowRun}=${name}` });
  expect(items.map(({ metadata, status }) => `${metadata.name} ${status?.phase} ${status?.attempt}`).sort()).toEqual(
    job.steps?.flatMap(({ runName }) => (runName ? `${runName} Succeeded 1` : [])).sort(),
  );
  return job;
}

/** The Python image has no Node.js, so the job uses the copy that runs the executor. */
const node = `${podPaths.executor}/lib/ld.so --library-path ${podPaths.executor}/lib ${podPaths.executor}/node`;
const installTools = `
  python3 -m venv venv; echo "$PWD/venv/bin" >> "$GITHUB_PATH"
  echo 'print("venv")' > "$(echo venv/lib/*/site-packages)/greeting.py"
  mkdir -p node_modules/{.bin,greeting}; echo 'console.log("module")' > node_modules/greeting/index.js
  ln -s ../greeting/index.js node_modules/.bin/greeting`;
const shortSteps = 50;

/** Starts three jobs that stay busy until the returned function is called. That function checks their results. */
async function startJobs(round: string): Promise<() => Promise<JobStatus[]>> {
  const pause = `for _ in {1..15}; do [ -e /var/tmp/${round} ] || sleep 1; done`;
  const counting = (prepare: string, file: string, work: string, check: string) => [
    step("prepare", prepare),
    ...Array.from({ length: shortSteps }, (_, index) =>
      step(`count-${index}`, `${work}; ${pause}; echo ${index} >> ${file}`),
    ),
    step("check", `${check}; seq 0 ${shortSteps - 1} | cmp - ${file}`, { if: "always()" }),
  ];
  await startJob(
    `${round}-short`,
    counting(
      installTools,
      "log",
      `python -m greeting; ${node} node_modules/.bin/greeting`,
      'pip --version | grep "$PWD/venv"',
    ),
  );
  const steps = counting(
    'echo "LOG=$TMPDIR/log" >> "$GITHUB_ENV"; touch "$RUNNER_TEMP/file"',
    '"$LOG"',
    'cat "$RUNNER_TEMP/file"',
    "pip --version",
  );
  await shell.writeFile("github.yml", JSON.stringify({ on: "push", jobs: { job: { "runs-on": runtime, steps } } }));
  const output = await krt("workflow run -f github.yml");
  const github = /github-\w{5}\b/.exec(output)?.[0] ?? expect.unreachable(output);
  await startJob(`${round}-gate`, [step("prepare", "echo plan > ~/plan"), gate, step("apply", "grep plan ~/plan")]);
  const names = [`${round}-short`, github, `${round}-gate`];
  for (const name of names) expect(await jobWhen(name, hasPrepared)).not.toMatchObject({ phase: "Failed" });
  return async () => {
    await krt(`workflow resume ${round}-gate`);
    await expectEachStepOnce(`${round}-gate`);
    // This only saves time, so a Pod that has just ended does not matter.
    await Promise.allSettled(
      (await podsOf(client, namespace, runtime)).map(({ metadata: { name } }) =>
        inPod({ namespace, name }, `touch /var/tmp/${round}`),
      ),
    );
    return Promise.all(names.map(expectEachStepOnce));
  };
}

const digestOfFiles = "tar --sort=name -c data | sha256sum";
const createFiles = (megabytes: number) =>
  `mkdir -p data/empty; head -c ${megabytes}M /dev/urandom | split -b 20k -a 4 - data/; chmod 751 data/aaaa`;

async function digestIn(name: string, prepare = "true"): Promise<string> {
  const source = `#!/bin/bash -e\n${prepare}; echo "digest=$(${digestOfFiles})" >> "$KRUNTIME_OUTPUTS"`;
  const run = await client.of(runs).create(bashRun(namespace, name, source, { runtime, workspace: { name } }));
  const { status } = await finished(client, run, timeoutMs);
  return status?.outputs?.digest ?? expect.unreachable(status?.message);
}

async function retainedWorkspace(name: string): Promise<string> {
  await client
    .of(persistentWorkspaces)
    .create({ metadata: { namespace, name }, spec: { runtime, cleanupPolicy: "Retain" } });
  return digestIn(name, createFiles(10));
}

async function podOf(workspace: string): Promise<Pod> {
  const { status } = await client.of(persistentWorkspaces).get({ namespace, name: workspace });
  return client.of(pods).get({ namespace, name: status?.boundPod ?? "" });
}

async function restoreLost(name: string, newName: string): Promise<string> {
  await until(client, persistentWorkspaces, { namespace, name }, ({ status }) => status?.phase === "Lost", timeoutMs);
  await krt(`workspace restore ${name} ${newName}`);
  return digestIn(newName);
}

describe.runIf(ownCluster)("on the two-command installation", { timeout: 2 * timeoutMs }, () => {
  beforeAll(async () => {
    client = adminClient();
    shell = await PageShell.open({}, {});
    await shell.run(script("install-cluster.sh", "prepare"));
    await shell.run(`ln -s '${join(import.meta.dirname, "../../../scripts")}' scripts`);
    namespace = (await testNamespace("durable")).name;
    await shell.run(
      'scripts/push-images.sh "$REGISTRY" $BUILD_FLAGS --tag test --image store --image bash --image python --image platform',
    );
    await install("2Gi");
  }, 2_400_000);

  afterAll(async () => {
    await shell[Symbol.asyncDispose]();
    script("install-cluster.sh", "restore");
  });

  test("jobs and a workspace survive a drain of each node, including the store's node", async () => {
    // The first Pod may have been scheduled before the store.
    await kubectl(["delete", "pods", "-n", namespace, "-l", `${labels.runtime}=${runtime}`]);
    const finish = await startJobs("drain");
    let workspace = "drain";
    const digest = await retainedWorkspace(workspace);
    // The store stops after 30 seconds unless it sees a pending save, and this save has to wait longer for its Run.
    await startJob("drain-slow", [
      step("prepare", "true"),
      step("slow", "sleep 50; touch file"),
      step("check", "cat file"),
    ]);
    await jobWhen("drain-slow", hasPrepared);
    const storeNode = (await storePods())[0]?.spec.nodeName;
    expect((await podOf(workspace)).spec.nodeName).toBe(storeNode);
    for (const name of nodeNames.toSorted((a, b) => Number(b === storeNode) - Number(a === storeNode))) {
      const isAffected = (await podOf(workspace)).spec.nodeName === name;
      await drainNode(name, "12m");
      if (!isAffected) continue;

      expect(await restoreLost(workspace, `after-${name}`)).toBe(digest);
      workspace = `after-${name}`;
    }

    for (const { moves } of [...(await finish()), await expectEachStepOnce("drain-slow")])
      expect(moves?.[0]?.reason).toBe("NodeDrain");
  });

  test("a restore requires the use permission on the saved workspace", async () => {
    await retainedWorkspace("private");
    await kubectl([
      "create",
      "role",
      "manage",
      "-n",
      namespace,
      "--verb=create,patch",
      "--resource=persistentworkspaces.kruntimes.io",
    ]);
    await kubectl(["create", "rolebinding", "manage", "-n", namespace, "--role=manage", "--user=ann"]);
    const asAnn = clientAs({ user: "ann" }).of(persistentWorkspaces);
    const key = { namespace, name: "private" };
    const save = { spec: { save: true } };
    await expect.poll(() => asAnn.patch(key, save).catch(String), { timeout: 30_000 }).toMatch(/may not use/);
    await client.of(persistentWorkspaces).patch(key, save);
    const { status } = await until(client, persistentWorkspaces, key, (one) => one.status?.save?.archive !== undefined);
    const spec = { runtime, restoreFrom: { name: "private", archive: status?.save?.archive ?? "" } };
    await expect(asAnn.create({ metadata: { namespace, name: "copy" }, spec })).rejects.toThrow("may not use");
  });

  test("a user with the use permission fixes the files of a failed job, which continues from its failed step", async () => {
    await startJob("runbook", [step("prepare", "echo rebooted >> log"), step("check", "cmp log fixed")]);
    expect(await jobWhen("runbook", () => false)).toMatchObject({ phase: "Failed" });
    const resources = ["runs", "workflowruns", "persistentworkspaces", "runtimes"].map(
      (name) => `${name}.kruntimes.io`,
    );
    await kubectl([
      "create",
      "role",
      "run",
      "-n",
      namespace,
      "--verb=get,list,watch,create",
      `--resource=${resources}`,
    ]);
    await kubectl(["create", "rolebinding", "run", "-n", namespace, "--role=run", `--serviceaccount=${namespace}:bob`]);
    await kubectl(["create", "serviceaccount", "bob", "-n", namespace]);
    const token = (await shell.run(`kubectl create token bob -n ${namespace}`)).trim();
    await using bob = await KrtUser.make(() => ({ token }));
    await expect
      .poll(async () => (await bob.run(["workflow", "exec", "runbook", "-n", namespace, "--", "rm", "log"])).stderr, {
        timeout: 60_000,
      })
      .toContain("you do not have permission to use workspace");

    expect(await krt("workflow exec runbook -- sh -c 'tee fixed < log'")).toContain("rebooted");
    await krt("workflow retry runbook --from-failed-step");
    expect(await jobWhen("runbook", () => false)).toMatchObject({ phase: "Succeeded", attempt: 2 });
  });

  test.each([
    ["controller", "controller", () => podsWith(`${labels.component}=controller`, "kruntimes")],
    ["agent", podContainers.agent, async (workspace: string) => [await podOf(workspace)]],
    ["store", "versitygw", storePods],
  ])(
    "a job keeps its files if the %s is killed during the save and the restore",
    async (victim, container, podsToKill) => {
      const name = `kill-${victim}`;
      await startJob(name, [
        step("prepare", `${createFiles(300)}; ${digestOfFiles} > digest`),
        gate,
        step("check", `${digestOfFiles} | cmp - digest; rm -r data`),
      ]);
      await jobWhen(name, hasPrepared);
      const current = async () =>
        (await client.of(persistentWorkspaces).list({ namespace, labelSelector: `${labels.workflowRun}=${name}` }))
          .items;
      const workspace = (await current())[0]?.metadata.name ?? "";
      async function killDuring(isActive: (workspace: PersistentWorkspace) => unknown): Promise<void> {
        await expect.poll(async () => (await current()).some(isActive), { timeout: 120_000, interval: 50 }).toBe(true);
        await Promise.all((await podsToKill(workspace)).map((pod) => killContainer(pod, container)));
      }

      const nodeName = (await podOf(workspace)).spec.nodeName ?? "";
      await Promise.all([killDuring(({ status }) => pendingSave(status)), kubectl(["cordon", nodeName])]);
      await jobWhen(name, ({ savedFiles }) => savedFiles).finally(() => kubectl(["uncordon", nodeName]));
      await Promise.all([
        killDuring((one) => one.status?.phase === "Bound" && pendingRestore(one)),
        krt(`workflow resume ${name}`),
      ]);
      await expectEachStepOnce(name);
    },
  );

  test("a change of the template waits for a 12-minute step and other jobs, but install.sh does not", async () => {
    await startJob("long", [
      step("prepare", "echo 1 > log"),
      step("long", "sleep 720; echo 2 >> log"),
      step("check", "seq 2 | cmp - log", { if: "always()" }),
    ]);
    const finish = await startJobs("rollout");
    const digest = await retainedWorkspace("rollout");
    const old = (await podOf("rollout")).metadata.name;
    await install("3Gi");

    const { status } = await client.of(runtimes).get({ namespace, name: runtime });
    expect(findCondition(status?.conditions, "Progressing")?.message).toMatch(
      new RegExp(`${old} is held by .* until \\d`),
    );
    await retainedWorkspace("new-work");
    expect((await podOf("new-work")).metadata.name).not.toBe(old);

    expect((await jobWhen("rollout-gate", ({ savedFiles }) => savedFiles)).moves).toMatchObject([
      { reason: "Requested" },
    ]);
    await finish();
    expect((await expectEachStepOnce("long")).moves).toBeUndefined();
    expect(await restoreLost("rollout", "after-rollout")).toBe(digest);
  });
});
