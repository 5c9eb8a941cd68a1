import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Krt, krt, processesBelow, workDirectory } from "../support/krt.ts";

const runtime = `apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata: {name: bash}
spec:
  template: {spec: {containers: [{name: runtime, image: debian}]}}
`;

const run = (name: string, script: string, more = "") => `apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata: {name: ${name}}
spec:
  runtime: bash
  source:
    inline: |
${script.replace(/^/gm, "      ")}
${more}`;

const files: Record<string, string> = {
  "runtime.yaml": runtime,
  "failing.yaml": `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata: {name: failing}
spec:
  jobs:
    test:
      runs-on: bash
      steps:
        - {name: prepare, run: "true"}
        - name: check
          run: |
            echo "all is well so far"
            for i in $(seq 1 500); do echo "problem $i" >&2; done
            exit 7
        - {name: never, run: "true"}
    deploy:
      runs-on: bash
      needs: [test]
      steps:
        - {name: never, run: "true"}
    missing:
      runs-on: bash
      needs: [make]
      steps:
        - name: take
          artifacts: [{from: jobs.make.artifacts.dist.tgz, path: dist.tgz}]
          run: "true"
    make:
      runs-on: bash
      steps:
        - {name: nothing, run: "true"}
`,
  "refused.yaml": `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: refused
spec:
  jobs:
    a:
      runs-on: bash
      permissions: read-all
      steps:
        - name: one
          run: echo \${{ steps.two.outputs.x }}
`,
  "forever.yaml": run("forever", "echo started\n(setsid sleep 1000 &)\nsleep 1000"),
  "idle.yaml": `${runtime}  replicas: 0\n---\n${run("waiting", "true")}`,
};

let directory = "";

beforeAll(async () => {
  directory = await workDirectory();
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
});

afterAll(() => rm(directory, { recursive: true, force: true }));

const nothing = { directories: [], processes: [] };
const local = (...args: string[]) => krt(["local", "run", "--timeout", "40s", ...args], { cwd: directory });

test("failures exit with 1 and show the reason and the end of stderr", async () => {
  const { code, out, err, left } = await local("runtime.yaml", "failing.yaml");
  expect({ code, err, left }).toEqual({ code: 1, err: "", left: nothing });
  const [progress = "", summary = ""] = out.split("\n\n");
  // The times, the waits and the lines of running steps depend on the machine's load.
  const lines = progress.replace(/ \d[\d.ms]*s\b( \(waited [^)]*\))?/g, "").split("\n");
  for (const line of [
    "test/check Failed exit code 7",
    "test/never Skipped",
    "test Failed",
    "deploy Skipped",
    "missing Failed ArtifactMissing",
  ])
    expect(lines, progress).toContain(line);
  expect(summary).toMatch(/^✖ failing-\w{5} {2}Failed {2}/);
  expect(summary).toMatch(/✖ check {2}Failed .* exit code 7\n.*○ never {2}Skipped\n/);
  expect(out).toMatch(/\ntest\/check failed: exit code 7\n( {2}.*\n)* {4}problem 500\n/);
  expect(out).toMatch(/\nmissing\S* failed: ArtifactMissing: .*dist\.tgz/);
  expect(out).not.toContain("problem 400");
});

test("API server rejections are reported with file, line and advice, and nothing runs", async () => {
  const { code, out, err, left } = await local("runtime.yaml", "refused.yaml");
  expect({ code, out, left }).toEqual({ code: 2, out: "", left: nothing });
  expect(err).toMatch(
    /^refused\.yaml:9:7: Workflow refused: spec\.jobs\.a\.permissions: not supported\. .*\nkrt: 1 problem in the manifests; nothing was run\n$/,
  );
});

test("invalid YAML is reported with its position, including from standard input", async () => {
  const { code, out, err, left } = await krt(["local", "run", "-"], { input: "kind: Run\nmetadata: {name: a\n" });
  expect({ code, out, left }).toEqual({ code: 2, out: "", left: nothing });
  expect(err).toMatch(/^stdin:3:1: .+\nkrt: 1 problem in the manifests; nothing was run\n$/);
});

// A wrapper program that forwards the signal makes one key press arrive twice, which must not count as a second press.
const signals = { "Ctrl-C": ["SIGINT"], "Ctrl-C, passed on": ["SIGINT", "SIGINT"], "a kill": ["SIGTERM"] } as const;

test.each(Object.entries(signals))("%s stops everything and exits with 130", async (_, names) => {
  const process = await Krt.start(["local", "run", "runtime.yaml", "forever.yaml", "--follow"], { cwd: directory });
  await process.until("forever | started\n");
  expect((await processesBelow(process.temporary)).length).toBeGreaterThan(2);
  for (const name of names) process.child.kill(name);
  const { code, out, err } = await process.ended;
  expect(await process.leftovers()).toEqual(nothing);
  await process.cleanUp();
  expect({ code, err }).toEqual({ code: 130, err: "" });
  expect(out).toContain("Interrupted. Stopping all runs. Press Ctrl-C again to exit without waiting.\n");
  expect(out).toMatch(/\n● forever {2}Running {2}.*\n$/);
});

test("a second Ctrl-C exits immediately and leaves nothing behind", async () => {
  const process = await Krt.start(["local", "run", "runtime.yaml", "forever.yaml", "--follow"], { cwd: directory });
  await process.until("forever | started\n");
  process.child.kill("SIGINT");
  process.child.kill("SIGTERM");
  expect((await process.ended).code).toBe(130);
  await expect.poll(() => process.leftovers(), { timeout: 10_000 }).toEqual(nothing);
  await process.cleanUp();
});

test("killing the command also kills its processes", async () => {
  const process = await Krt.start(["local", "run", "runtime.yaml", "forever.yaml", "--follow"], { cwd: directory });
  await process.until("forever | started\n");
  process.child.kill("SIGKILL");
  await process.ended;
  await expect.poll(() => processesBelow(process.temporary), { timeout: 10_000 }).toEqual([]);
  await process.cleanUp();
});

test("closing the output stops the command and everything it started", async () => {
  const process = await Krt.start(["local", "run", "runtime.yaml", "forever.yaml", "--follow"], { cwd: directory });
  await process.until("Created Run forever\n");
  process.child.stdout?.destroy();
  const { code } = await process.ended;
  expect(code).toBe(130);
  expect(await process.leftovers()).toEqual(nothing);
  await process.cleanUp();
});

test("long waits are reported with their cause", async () => {
  const process = await Krt.start(["local", "run", "idle.yaml"], { cwd: directory });
  await process.until("waiting is waiting: NoReadyPods: Runtime bash has no ready Pod. ");
  process.child.kill("SIGINT");
  expect((await process.ended).code).toBe(130);
  await process.cleanUp();
});

test("objects that do not finish in time are named", async () => {
  const { code, err, left } = await local("idle.yaml", "--timeout", "1s");
  expect({ code, left }).toEqual({ code: 3, left: nothing });
  expect(err).toMatch(/^krt: some runs did not finish within 1s\n {5}waiting \(.+\)\n {5}.*increase --timeout/);
});

test("--keep keeps the directory, with artifacts and workspaces at the reported paths", async () => {
  const process = await Krt.start(["local", "run", "examples/data-sharing", "--keep", "-n", "own"]);
  const { code, out } = await process.ended;
  expect(code).toBe(0);
  const [, kept = ""] = /^Kept (\S+)\. Delete it/m.exec(out) ?? [];
  expect(dirname(kept)).toBe(process.temporary);
  const [, artifact = ""] = /^ {2}artifact dist\.tgz: (.+)$/m.exec(out) ?? [];
  expect(out).toContain(`dist.tgz  ${(await readFile(artifact)).length} B\n`);

  const pods = await readdir(join(kept, "pods"));
  const workspaces = await Promise.all(
    pods.map(async (pod) => {
      const path = join(kept, "pods", pod, "workspace/persistent");
      const names = await readdir(path).catch(() => []);
      return Promise.all(names.map((name) => readFile(join(path, name, "src/app.py"), "utf8").catch(() => undefined)));
    }),
  );
  expect(workspaces.flat()).toContain('print("hello")\n');
  const logs = await Promise.all(
    pods.map((pod) => readFile(join(kept, "pods", pod, "runtimed.log"), "utf8").catch(() => "")),
  );
  expect(logs.join("")).toContain('"artifact verified"');
  expect(await readFile(join(kept, "cluster.log"), "utf8")).toContain('"component":"local"');
  expect((await process.leftovers()).processes).toEqual([]);
  await process.cleanUp();
});

test("with --verbose the log of the cluster is shown on standard error", async () => {
  await mkdir(join(directory, "ok"), { recursive: true });
  await writeFile(join(directory, "ok/run.yaml"), run("ok", "true"));
  const { code, out, err, left } = await local("runtime.yaml", "ok", "--verbose");
  expect({ code, left }).toEqual({ code: 0, left: nothing });
  expect(err).toContain('"message":"Pod started"');
  expect(out).not.toContain("{");
});
