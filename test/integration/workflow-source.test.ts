/** Real jobs start with the source of their Workflow. The generated workflows in test/workflows also cover moves. */

import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { isArchived } from "#api/archive/state.ts";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { apiVersion } from "#api/labels.ts";
import { actions, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { uploadThroughApi } from "#sdk/source/upload.ts";
import { packSources } from "#sdk/workflows/local-sources.ts";
import { systemClock } from "#system/adapters.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const timeout = 180_000;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ isolatedPods: { max: 1 } }));
  await cluster.ready("bash", 1);
}, timeout);
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...args]);
const job = (...steps: StepSpec[]): JobSpec => ({ "runs-on": "bash", steps });
const finds = (version: string): StepSpec => ({ run: `./bin/check ${version}` });
const edits: StepSpec = { run: "echo edited > version" };
const findsNothing: StepSpec = { run: 'test -z "$(ls -A)"' };

/**
 * Deploys a project whose program `bin/check` compares its argument with the file `version`. Returns the Workflow's
 * file.
 */
async function deploy(name: string, version: string, jobs: Record<string, JobSpec>): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "source-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const object = { apiVersion, kind: "Workflow", metadata: { name, namespace }, spec: { source: { path: "." }, jobs } };
  const file = join(folder, "workflow.yaml");
  await writeFile(file, JSON.stringify(object));
  await writeFile(join(folder, "version"), version);
  await mkdir(join(folder, "bin"));
  await writeFile(join(folder, "bin/helpers.py"), "");
  await writeFile(join(folder, "bin/check"), '#!/bin/sh\ntest "$(cat version)" = "$1"\n', { mode: 0o755 });

  const { client } = cluster;
  const upload = (runtime: string) => uploadThroughApi({ client, namespace, clock: systemClock }, runtime);
  const sources = await packSources([{ object, file }]);
  const workflow = await sources.upload(object, { client, namespace, upload });
  const api = client.of(workflows);
  const stored = await ignoreNotFound(api.get({ name, namespace }));
  if (stored !== undefined) await api.delete(stored.metadata);

  await api.create(workflow);
  return file;
}

const start = (name: string) =>
  cluster.create(workflowRuns, { metadata: { name, namespace }, spec: { workflowRef: { name } } });

/** Waits for an attempt to end, and returns the messages of the jobs that did not succeed. */
async function failures(name: string, attempt = 1): Promise<Record<string, string | undefined>> {
  const run = await cluster.until(
    workflowRuns,
    name,
    ({ status }) => hasEnded(status?.phase) && status?.attempt === attempt,
    timeout,
  );
  const failed = Object.entries(run.status?.jobs ?? {}).filter(([, { phase }]) => phase !== "Succeeded");
  return Object.fromEntries(failed.map(([id, { reason, message }]) => [id, `${reason}: ${message}`]));
}

test("every kind of job gets a private copy once, whatever its first step is", { timeout }, async () => {
  await cluster.create(actions, { metadata: { name: "edit", namespace }, spec: { steps: [finds("v1"), edits] } });
  await cluster.create(workflows, { metadata: { name: "plain", namespace }, spec: { jobs: { a: job(findsNothing) } } });
  const retry = { attempts: 2, backoff: "10ms" };
  const download = {
    run: "cmp version copy/version",
    artifacts: [{ from: "jobs.builtIn.artifacts.copy", path: "copy" }],
  };
  const file = await deploy("kinds", "v1", {
    skipped: job({ if: "false", run: "false" }, finds("v1")),
    gate: job({ suspend: { duration: "1s" } }, finds("v1")),
    action: job({ uses: "edit" }, finds("edited")),
    builtIn: job({ uses: "actions/upload-artifact@v4", with: { name: "copy", path: "version" } }, finds("v1")),
    download: { ...job(download), needs: "builtIn" },
    matrix: { ...job(finds("v1"), edits), strategy: { matrix: { n: [1, 2] }, "max-parallel": 1 } },
    isolated: { ...job(finds("v1"), edits, finds("edited")), isolation: "Pod" },
    stepRetry: job({ retry, run: "./bin/check edited || { echo edited > version; false; }" }),
    jobRetry: { ...job(finds("v1"), edits, { run: "test ${{ job.attempt }} = 2" }), retry },
    files: { ...job(finds("v1")), source: "files" },
    none: { ...job(findsNothing), source: "none" },
    call: { uses: "plain" },
    batch: { "runs-on": "bash", batch: { items: "v1", run: './bin/check "$1"' } },
  });
  await start("kinds");
  expect(await failures("kinds")).toEqual({});
  expect(await krt("lint", file)).toMatchObject({ code: 0 });
});

test("a source is newer than a cache, even if the cache was saved after the job had started", { timeout }, async () => {
  const cache = { path: "built", key: "times" };
  const restore = { uses: "actions/cache/restore@v4", with: cache };
  const gate = { suspend: {} };
  const isOutdated = { run: "test -e built; test version -nt built" };
  const unpacksSource = { run: 'until [ "$(date +%s)" -gt "$(stat -c %Y version)" ]; do sleep 0.1; done' };
  const upload = { run: 'cp -p built "$KRUNTIME_ARTIFACTS_DIR"' };
  const relayed = { artifacts: [{ from: "jobs.lateStart.artifacts.built", path: "built" }] };
  await deploy("edited", "v2", {
    earlyStart: job(unpacksSource, gate, restore, isOutdated),
    lateStart: job(gate, restore, upload),
    relay: { ...job({ ...relayed, ...isOutdated }), needs: "lateStart" },
  });
  await start("edited");
  await cluster.until(workflowRuns, "edited", ({ status }) =>
    ["earlyStart", "lateStart"].every((id) => status?.jobs?.[id]?.steps?.some(({ phase }) => phase === "Suspended")),
  );
  await deploy("times", "v1", { build: job({ run: "touch built" }, { uses: "actions/cache/save@v4", with: cache }) });
  await start("times");
  expect(await failures("times")).toEqual({});

  await krt("resume", "edited");
  expect(await failures("edited")).toEqual({});
});

test("every job notices an edit, however long it has waited", { timeout }, async () => {
  const built = join(await folderOf({}), "built");
  const noticesEdit: StepSpec = { run: `test version -nt ${built}` };
  await deploy("called", "v1", { a: job(noticesEdit) });
  await deploy("waiting", "v1", {
    first: job({ run: 'touch "$KRUNTIME_ARTIFACTS_DIR/report"' }),
    a: { ...job({ suspend: {} }, noticesEdit), needs: "first" },
    download: {
      ...job({ ...noticesEdit, artifacts: [{ from: "jobs.first.artifacts.report", path: "report" }] }),
      needs: ["first", "a"],
    },
    later: { ...job(noticesEdit), needs: "a" },
    call: { uses: "called", needs: "a" },
    batch: { "runs-on": "bash", needs: "a", batch: { items: "a", run: `test version -nt ${built}` } },
  });
  await start("waiting");
  await cluster.until(workflowRuns, "waiting", ({ status }) => status?.jobs?.a?.steps?.[0]?.phase === "Suspended");

  // An overlapping run would update a shared volume or a bucket now.
  await writeFile(built, "");
  await krt("resume", "waiting");

  expect(await failures("waiting")).toEqual({});
});

test("a step that needs Git data gets a hint, unless the job has a repository", { timeout }, async () => {
  await deploy("describe", "v1", { a: job({ run: "git describe 2>&1" }) });
  await deploy("own-git", "v1", { a: job({ run: "git init -q; git --git-dir=other describe" }) });
  const outputOf = async (name: string) => Object.values(await krt("run", name, "--follow")).join();

  expect(await outputOf("describe")).toContain("Hint: The command needs a Git repository");
  expect(await outputOf("own-git")).toMatch(/^(?!.*Hint).*not a git repository/s);
});

test("the items of a batch job find the source, and their results contain only their files", { timeout }, async () => {
  const batch = (run: string, artifacts = true): JobSpec => ({
    "runs-on": "bash",
    batch: { items: "a\nb", artifacts, run },
  });
  const imports = "#!/usr/bin/env python3\nimport bin.helpers";
  const collect = {
    run: 'test "$(ls -A out | xargs)" = "a b"',
    artifacts: [{ from: "jobs.separate.artifacts.files", path: "out" }],
  };
  await deploy("items", "v1", {
    separate: batch(
      './bin/check v1; mkdir __pycache__; touch __pycache__/m.pyc; cp "$KRUNTIME_WORKSPACE/version" "$1"',
    ),
    collect: { ...job(collect), needs: "separate" },
    python: batch(imports, false),
    separatePython: batch(imports),
    writesToSource: batch('touch "bin/$1"'),
  });
  await start("items");
  expect(await failures("items")).toEqual({ writesToSource: expect.any(String) });
  const { status } = await cluster.client.of(workflowRuns).get({ name: "items", namespace });
  const name = status?.jobs?.writesToSource?.batchName ?? "";
  const { out, err } = await krtInProcess(cluster.cluster.kubeconfig, ["batch", "results", name, "--failed"]);
  expect(out + err).toMatch(/bin\/a.* in the source/);
});

test("a run keeps its sources through a deployment and through Retries, also from the archive", {
  timeout,
}, async () => {
  const inner = { a: job(finds("inner1")) };
  const jobs = {
    ask: job({ suspend: {} }),
    call: { needs: "ask", uses: "inner" },
    work: { ...job(finds("v1"), edits, { run: "test ${{ run.attempt }} != 1" }, finds("edited")), needs: "ask" },
    last: { ...job(finds("v1"), { run: "test ${{ run.attempt }} = 3" }), needs: "work" },
  };
  await deploy("inner", "inner1", inner);
  await deploy("kept", "v1", jobs);
  await start("kept");
  await cluster.until(workflowRuns, "kept", ({ status }) => status?.jobs?.ask?.phase === "Suspended");
  expect((await krt("describe", "kept")).out).toMatch(
    /^ +Source: uploaded folder sha256:\w{12} .*\n +Source of Workflow inner: /m,
  );
  await deploy("inner", "inner2", inner);
  await deploy("kept", "v2", jobs);
  await krt("resume", "kept");
  expect(Object.keys(await failures("kept")).sort()).toEqual(["last", "work"]);
  expect((await krt("exec", "kept", "--", "cat", "version")).out).toBe("edited\n");

  const notice = "Workflow kept and Workflow inner have changed, but";
  expect((await krt("retry", "kept", "--from-failed-step")).out).toContain(notice);
  expect(Object.keys(await failures("kept", 2))).toEqual(["last"]);

  const api = cluster.client.of(workflowRuns);
  const { metadata } = await cluster.until(workflowRuns, "kept", isArchived, timeout);
  await api.delete(metadata);
  await expect.poll(() => ignoreNotFound(api.get(metadata)), { timeout }).toBeUndefined();
  expect((await krt("retry", "kept", "--dry-run")).out).toContain(notice);
  expect((await krt("retry", "kept")).out).toContain(notice);
  expect(await failures("kept", 3)).toEqual({});
});

test("a job fails before its first step if its Runtime cannot read the source", { timeout }, async () => {
  const { artifactStore: _, ...spec } = bashRuntime({ replicas: 0 }).spec;
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "other" } } as const;
  await cluster.create(runtimes, { metadata: { name: "bare", namespace }, spec });
  await cluster.create(runtimes, bashRuntime({ replicas: 0, artifactStore }, "other"));
  // With an expression, the upload cannot detect the problem in advance.
  await deploy("stores", "v1", {
    same: job(finds("v1")),
    bare: { ...job(finds("v1")), "runs-on": "${{ 'bare' }}" },
    other: { "runs-on": "${{ 'other' }}", batch: { items: "a", run: "true" } },
    gate: { ...job({ suspend: { duration: "1s" } }), "runs-on": "${{ 'bare' }}" },
  });
  await start("stores");
  expect(await failures("stores")).toEqual({
    bare: expect.stringMatching(/^ArtifactStoreMismatch: .*Runtime "bare" has no artifactStore.*source: none/),
    other: expect.stringMatching(
      /^ArtifactStoreMismatch: .*in claim artifacts, while Runtime "other" uses claim other/,
    ),
  });
});
