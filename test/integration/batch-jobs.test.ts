/** Jobs with `batch` that take their items from artifacts, produce artifacts, and are retried. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { batches, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(secrets, { metadata: { name: "db", namespace }, stringData: { password: "correct-horse" } });
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 4 } }, secrets: ["db"] }));
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);

/** `list` creates the artifact `items`, and the output of the command `combine` becomes the output `text`. */
const jobsOf = (list: string, run: string, combine = "true"): Record<"list" | "each" | "last", JobSpec> => ({
  list: { "runs-on": "bash", steps: [{ name: "list", run: `cd "$KRUNTIME_ARTIFACTS_DIR"; ${list}` }] },
  each: { "runs-on": "bash", needs: "list", batch: { itemsFrom: "jobs.list.artifacts.items", artifacts: true, run } },
  last: {
    "runs-on": "bash",
    needs: "each",
    outputs: { text: `\${{ steps.sum.outputs.text }}` },
    steps: [
      {
        name: "sum",
        artifacts: [
          { from: "jobs.each.artifacts.results.jsonl", path: "results.jsonl" },
          { from: "jobs.each.artifacts.files", path: "files" },
        ],
        run: `echo text=$(${combine}) >> "$KRUNTIME_OUTPUTS"`,
      },
    ],
  },
});

async function ended(name: string, attempt = 1) {
  const { status } = await cluster.until(
    workflowRuns,
    name,
    ({ status }) => (status?.attempt ?? 1) === attempt && status?.completionTime !== undefined,
  );
  return status?.jobs ?? {};
}

async function run(name: string, jobs: Record<string, JobSpec>) {
  await cluster.create(workflowRuns, workflowRun(name, jobs));
  return ended(name);
}

const printed = String.raw`sed 's/.*"stdout":"\([^"]*\)".*/\1/' results.jsonl`;

test.each([
  ["lines", String.raw`printf 'a\r\n\nb c' > items`, "<a> <b c>"],
  ["json", `echo '["a", 12345678901234567890]' > items`, "<a> <12345678901234567890>"],
])("a list of %s in an artifact is read like `items`", async (name, list, text) => {
  const { last } = await run(name, jobsOf(list, 'printf "<%s>" "$1"', `${printed}; ls files`));
  expect(last?.outputs).toEqual({ text });
});

test("{} in the script of a job is not replaced with the item", async () => {
  const { last } = await run("braces", jobsOf("echo a > items", "sh -c 'printf %s {}'", printed));
  expect(last?.outputs).toEqual({ text: "{}" });
});

test("each file of a directory artifact is an item, and the combined files can be downloaded", async () => {
  const list = "mkdir -p items/é; echo one > items/a; echo two > items/é/b; touch items/empty";
  const jobs = jobsOf(list, 'tr a-z A-Z < "$1" > "$1.up"; echo same > same', "cd files; cat a.up é/b.up empty.up same");
  expect((await run("directory", jobs)).last?.outputs).toEqual({ text: "ONE TWO same" });
  const file = join(cluster.directory, "results.jsonl");
  expect(await krt("artifact", "download", "directory", "results.jsonl", "--to", file)).toMatchObject({ code: 0 });
  expect(await readFile(file, "utf8")).toContain('"input":"é/b"');
});

test.each([
  ["empty", "echo > items", "true", /artifact "items": it has no items/],
  ["binary", String.raw`printf '\xff' > items`, "true", /not UTF-8/],
  ["missing", "touch other", "true", /batch.itemsFrom needs artifact "items".*available artifacts: other/],
  ["conflict", "seq 2 > items", 'echo "$1" > x', /"x" of item 1 conflicts with a file of item 0/],
])("a batch job explains its failure: %s", async (name, list, script, message) => {
  expect((await run(name, jobsOf(list, script))).each).toMatchObject({
    phase: "Failed",
    message: expect.stringMatching(message),
  });
});

test.each([
  ["long", "seq 100000", /the output was cut off at 256 KiB; write large results to a file/],
  ["beside-a-file", "seq 100000 2> errors", /the output was cut off/],
  ["latin1", String.raw`printf 'caf\351'`, /the output is not UTF-8/],
  ["secret", 'echo "$PASSWORD"', /the output contained the value of a Secret/],
])("a later job never reads changed output as data: %s", async (name, script, message) => {
  const jobs = jobsOf("echo a > items", script);
  const env = { PASSWORD: { valueFrom: { secretKeyRef: { name: "db", key: "password" } } } };
  const { each, last } = await run(name, { ...jobs, each: { ...jobs.each, env } });
  expect([each?.phase, last?.phase]).toEqual(["Failed", "Skipped"]);
  expect((await krt("workflow", "describe", name)).out).toMatch(message);
});

test("a long log does not fail an item on standard error, or in a job without artifacts", async () => {
  const jobs = jobsOf("echo a > items", "seq 100000 >&2; touch file", "ls files");
  const { last, plain } = await run("logs", {
    ...jobs,
    plain: { "runs-on": "bash", batch: { items: "a", run: "seq 100000" } },
  });
  expect([last?.outputs, plain?.phase]).toEqual([{ text: "file" }, "Succeeded"]);
});

test("a reference to an artifact that a batch job cannot have is rejected", async () => {
  const jobs = jobsOf("true", "true");
  const each = { ...jobs.each, batch: { run: "true", itemsFrom: "jobs.last.artifacts.items" } };
  await expect(cluster.create(workflowRuns, workflowRun("bad", { ...jobs, each }))).rejects.toThrow(
    /batch.itemsFrom.*does not list job "last".*Set batch.artifacts/s,
  );
});

test("a Retry of the failed items keeps the other results, unless the list runs again", async () => {
  const log = join(cluster.directory, "log");
  const broken = join(cluster.directory, "broken");
  const script = `echo "$1" >> ${log}; printf "$1" | tee "$1.txt"; echo >> "$1.txt"; if grep -qx "$1" ${broken}; then exit 3; fi`;
  const ran = async () => (await readFile(log, "utf8")).split("\n").sort().join("");
  async function retry(attempt: number, failing: string, ...flags: string[]) {
    await Promise.all([writeFile(broken, failing), writeFile(log, "")]);
    const { out } = await krt("workflow", "retry", "again", ...flags);
    return { out, jobs: await ended("again", attempt) };
  }

  await writeFile(broken, "2\n4\n");
  const first = await run("again", jobsOf("seq 5 > items", script, `${printed}; cat files/*`));
  expect(first.each).toMatchObject({ phase: "Failed", outputs: { failed: "2" } });

  const advice = "krt workflow retry again -n default --failed-items";
  expect((await krt("workflow", "get", "again")).out).toContain(advice);
  expect((await krt("batch", "retry", first.each?.batchName ?? "")).err).toContain(advice);

  const second = await retry(2, "4\n", "--failed-items");
  expect(second.out).toContain("only the failed items run in: each");
  expect(second.jobs.each).toMatchObject({
    phase: "Failed",
    batchName: first.each?.batchName,
    outputs: { failed: "1" },
  });
  expect(await ran()).toBe("24");

  const third = await retry(3, "", "--failed-items");
  expect([await ran(), third.jobs.last?.outputs?.text]).toEqual(["4", "1 2 3 4 5 1 2 3 4 5"]);
  expect((await krt("logs", "workflowrun/again")).err).not.toContain("were deleted");

  expect((await retry(4, "", "--job", "last")).jobs.last?.outputs).toEqual(third.jobs.last?.outputs);
  await retry(5, "1\n", "--job", "each");
  const listedAgain = await retry(6, "", "--job", "list", "--failed-items");
  expect(listedAgain.out).toContain("all items run");
  expect([await ran(), listedAgain.jobs.last?.phase]).toEqual(["12345", "Succeeded"]);
});

test("only the failed instance of a matrix continues its Batch, and its automatic retry starts a new Batch", async () => {
  const each: JobSpec = {
    "runs-on": "bash",
    strategy: { "fail-fast": false, matrix: { code: [0, 1] } },
    retry: { attempts: 2, backoff: "1ms" },
    env: { CODE: `\${{ matrix.code }}` },
    batch: { completions: 1, run: 'exit "$CODE"' },
  };
  const before = await run("matrix", { each });
  expect((await krt("workflow", "retry", "matrix", "--failed-items")).out).toContain(
    "only the failed items run in: each.1 ",
  );
  const after = await ended("matrix", 2);
  const attemptOf = async (name = "") => (await cluster.until(batches, name, () => true)).status?.attempt;
  const jobs = [after["each.0"], before["each.1"], after["each.1"]];
  expect(await Promise.all(jobs.map((job) => attemptOf(job?.batchName)))).toEqual([1, 2, 1]);
});

test("krt groups the errors of the failed items", async () => {
  const script = `case $1 in 0) ;; 1) echo "disk is full" >&2; exit 2;; *) echo "cannot parse row $1" >&2; exit 1;; esac`;
  const grouped =
    /5 items: cannot parse row \d \(exit code 1\)\n +for example item \d \(\d\), .*\n +item 1 \(1\): disk is full/;
  const { each } = await run("errors", { each: { "runs-on": "bash", batch: { completions: 7, run: script } } });
  for (const args of [
    ["workflow", "watch", "errors"],
    ["workflow", "get", "errors"],
    ["logs", "workflowrun/errors", "--failed"],
    ["batch", "results", each?.batchName ?? ""],
    ["map", "--count", "7", "--", "sh", "-c", script, "sh"],
  ]) {
    const { out, err } = await krt(...args);
    expect(out + err, args.join(" ")).toMatch(grouped);
  }
});

test("an uploaded folder supplies the items, and a Retry with another upload reruns only the jobs that use it", async () => {
  const { list, each, last } = jobsOf("true", 'printf %s "$(cat "$1")"', printed);
  const batch = { run: "", ...each.batch, itemsFrom: "inputs.data" };
  await cluster.create(workflows, {
    metadata: { name: "uploaded", namespace },
    spec: { inputs: { data: { type: "artifact", required: true } }, jobs: { list, each: { ...each, batch }, last } },
  });
  const folder = join(cluster.directory, "uploaded");
  const start = (...flags: string[]) => krt("workflow", "run", "uploaded", "--name", "uploaded", ...flags);
  expect((await start()).err).toContain("Add --upload data=PATH.");
  expect((await start("--upload", `data=${folder}`)).err).toContain("no such file or directory");
  await mkdir(join(folder, "nested"), { recursive: true });
  await writeFile(join(folder, "nested/a"), "old");
  expect((await start("--upload", `other=${folder}`)).err).toContain('has no artifact input "other"');
  expect(await start("--upload", `data=${folder}`)).toMatchObject({ code: 0 });
  expect((await ended("uploaded")).last?.outputs).toEqual({ text: "old" });

  await writeFile(join(folder, "nested/a"), "new");
  expect(await krt("workflow", "retry", "uploaded", "--job", "last", "--upload", `data=${folder}`)).toMatchObject({
    code: 0,
  });
  expect(await ended("uploaded", 2)).toMatchObject({ list: { attempt: 1 }, last: { outputs: { text: "new" } } });
});
