import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { downloadPath } from "#api/artifacts/download-api.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { type Artifacts, createArtifacts } from "#sdk/artifacts/artifacts.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let artifacts: Artifacts;
let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "krt-get-"));
  cluster = await TestCluster.start();
  const deps = { client: createClient(cluster.transport), clock: systemClock, random: systemRandom };
  artifacts = createArtifacts({ ...deps, files: systemDownloadFiles });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(async () => {
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

const sha256 = (bytes: Buffer) => `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

test("a file and a directory of a Run are listed and downloaded as they were stored", async () => {
  const script = [
    "seq 1 200000 > $KRUNTIME_ARTIFACTS_DIR/numbers.txt",
    "mkdir $KRUNTIME_ARTIFACTS_DIR/site && echo hello > $KRUNTIME_ARTIFACTS_DIR/site/index.html",
  ].join("\n");
  await cluster.create(runs, bashRun("build", script));
  const run = await cluster.finished("build");
  const entries = artifacts.ofRun(run);
  expect(entries.map(({ name, ref }) => `${name} ${ref.type}`)).toEqual(["numbers.txt File", "site Directory"]);
  for (const entry of entries) {
    const path = join(directory, entry.name);
    await artifacts.download(entry, path);
    const bytes = await readFile(path);
    expect({ size: bytes.length, digest: sha256(bytes) }).toEqual({
      size: entry.ref.sizeBytes,
      digest: entry.ref.digest,
    });
  }

  const numbers = execFileSync("seq", ["1", "200000"], { maxBuffer: 1e7 });
  expect((await readFile(join(directory, "numbers.txt"))).equals(numbers)).toBe(true);
  expect(execFileSync("tar", ["-xzOf", join(directory, "site")]).toString()).toBe("hello\n");
  expect((await readdir(directory)).filter((name) => name.endsWith(".part"))).toEqual([]);
});

test("krt unpacks one directory artifact or all of them, and never merges them into existing files", async () => {
  const make = "cd $KRUNTIME_ARTIFACTS_DIR; touch notes; mkdir test; echo 'echo hi' > test/run; chmod +x test/run";
  const steps = [
    { run: `${make}; touch -d 2020-01-02Z test/run` },
    { name: "test", run: "touch $KRUNTIME_ARTIFACTS_DIR/log; false" },
  ];
  await cluster.create(workflowRuns, workflowRun("packed", { a: { "runs-on": "bash", steps } }));
  await cluster.workflowFinished("packed");
  const download = (...args: string[]) =>
    krtInProcess(cluster.cluster.kubeconfig, ["artifact", "download", "packed", "--unpack", ...args], {
      copies: systemCopies,
    });
  const [one, all] = [join(directory, "one"), join(directory, "all")];

  expect(await download("a/test", "--to", one)).toEqual({ code: 0, out: `${one}\n`, err: "" });
  expect(execFileSync("sh", ["-c", "./run"], { cwd: one }).toString()).toBe("hi\n");
  expect((await stat(`${one}/run`)).mtime).toEqual(new Date("2020-01-02Z"));
  expect((await download("a/test", "--to", one, "--overwrite")).err).toContain("is not empty");
  expect(await download("notes")).toMatchObject({ code: 2, err: expect.stringContaining("is a file") });

  const pack = (to: string) =>
    krtInProcess(cluster.cluster.kubeconfig, ["artifact", "download", "packed", "a/test", "--to", to]);
  expect(await pack(`${one}-packed`)).toEqual({
    code: 0,
    out: `${one}-packed\n`,
    err: `Hint: ${one}-packed is a .tar.gz archive. To get a directory, delete the file and add --unpack.\n`,
  });
  expect(await pack(`${one}.tgz`)).toMatchObject({ code: 0, err: "" });

  expect((await download("--to", all)).err).toContain('"a/test/log", because another artifact has the path a/test');
  expect((await readdir(all, { recursive: true })).sort()).toEqual(["a", "a/notes", "a/test", "a/test/run"]);
});

test("a workflow's artifacts can be downloaded after their Runs are deleted", async () => {
  const steps = [{ name: "make", run: "echo made > $KRUNTIME_ARTIFACTS_DIR/made.txt" }];
  await cluster.create(workflowRuns, workflowRun("flow", { build: { "runs-on": "bash", steps } }));
  const done = await cluster.workflowFinished("flow");
  const [entry] = artifacts.ofWorkflowRun(done);
  if (entry === undefined) throw new Error(`no artifact in ${JSON.stringify(done.status)}`);

  expect({ job: entry.job, name: entry.name }).toEqual({ job: "build", name: "made.txt" });
  const child = done.status?.jobs?.build?.steps?.[0]?.runName ?? "";
  await cluster.client.of(runs).delete({ name: child, namespace });
  await artifacts.download(entry, join(directory, "made.txt"));
  expect(await readFile(join(directory, "made.txt"), "utf8")).toBe("made\n");
});

test("an agent that is killed serves again after its restart", async () => {
  await cluster.create(runs, bashRun("again", "echo again > $KRUNTIME_ARTIFACTS_DIR/again.txt"));
  const [entry] = artifacts.ofRun(await cluster.finished("again"));
  if (entry === undefined) throw new Error("no artifact");

  const [pod] = await cluster.pods("bash");
  expect(cluster.cluster.node.crash({ name: pod?.metadata.name ?? "", namespace }, "runtimed")).toBe(true);
  await cluster.until(runtimes, "bash", ({ status }) => status?.readyReplicas !== 1);
  await cluster.ready("bash", 1);
  await artifacts.download(entry, join(directory, "again.txt"));
  expect(await readFile(join(directory, "again.txt"), "utf8")).toBe("again\n");
});

test("a plain request gets an artifact by its name, and only through the object that lists it", async () => {
  await cluster.create(runs, bashRun("owner", "echo '<html>' > \"$KRUNTIME_ARTIFACTS_DIR/50% ä?#;.html\""));
  await cluster.create(runs, bashRun("stranger", "true"));
  await cluster.finished("owner");
  await cluster.finished("stranger");
  const get = async (name: string, artifact: string, headers = {}) => {
    const path = downloadPath({ resource: "runs", namespace, name, artifact });
    const response = (await cluster.transport.exchange?.({ method: "GET", path, headers })) ?? expect.unreachable();
    return { code: response.statusCode, type: response.headers["content-type"], text: await response.body.text() };
  };

  const file = "50% ä?#;.html";
  expect(await get("owner", file)).toEqual({ code: 200, type: "application/octet-stream", text: "<html>\n" });
  expect(await get("owner", file, { range: "bytes=1-4" })).toMatchObject({ code: 206, text: "html" });
  expect(await get("stranger", file)).toMatchObject({ code: 404 });
  expect(await get("stranger", `../../owner/proxy/${file}`)).toMatchObject({ code: 404 });
});
