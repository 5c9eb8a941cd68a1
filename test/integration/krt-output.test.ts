/**
 * Records what a user sees in ordinary situations. Each file in golden/ has the output in a terminal of 80 by 24, and
 * the output of the same run in a pipe. After a change, update the files with `vitest run FILE --update`, and read them.
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { Capture } from "#cli/testing/capture.ts";
import { Terminal } from "#cli/testing/terminal.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  // By default, the memory capacity depends on the machine.
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 8, memory: "24Gi" } } }));
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

type Job = NonNullable<WorkflowSpec["jobs"]>[string];

const job = (name: string, run: string, more: Partial<Job> = {}): Job => ({
  "runs-on": "bash",
  steps: [{ name, run }],
  ...more,
});
const deploy = (name: string, spec: WorkflowSpec) => cluster.create(workflows, { metadata: { name, namespace }, spec });
const krt = (line: string, out = new Capture(), interrupted = new AbortController().signal) =>
  krtInProcess(cluster.cluster.kubeconfig, line.split(" "), { out, err: out, interrupted });

/** Removes what varies: times, the agent's directory, and the marks that only some versions of Python print. */
const steady = (text: string): string =>
  text
    .replace(/ \(waited \S+\)| {2}waited \S+/g, "")
    .replace(/ (\d+m)?[\d.]+m?s\b/g, " 1s")
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "TIME")
    .replace(/--gate \w+/g, "--gate ID")
    .replace(/"\/\S+\/source\/script"/g, '".../script"');

const isLog = (line: string): boolean => /^[^|]+\/\S+ \|/.test(line);
const labelOf = (line: string): string => line.split(" |")[0] ?? "";

/** The logs of two steps are read at the same time, so they are sorted by step. */
function screenOf({ text }: Capture): string[] {
  const terminal = new Terminal(200);
  terminal.write(steady(text));
  const lines = terminal.lines.filter((line) => !/ \| +[~^]+$/.test(line));
  const logs = lines.filter(isLog).sort((a, b) => labelOf(a).localeCompare(labelOf(b)));
  return lines.map((line) => (isLog(line) ? (logs.shift() ?? "") : line));
}

/** @param meanwhile acts while the command is running */
async function record(file: string, run: string, command: string, meanwhile?: (out: Capture) => Promise<void>) {
  const out = new Capture({ isTerminal: true });
  await Promise.all([krt(command, out), meanwhile?.(out)]);
  const screen = screenOf(out);

  const summary = screen.slice(screen.findLastIndex((line) => /^[✔✖]/.test(line)));
  expect(summary.length).toBeLessThan(out.rows());
  expect(summary.filter((line) => line.length > out.columns())).toEqual([]);

  const pipe = new Capture();
  await krt(`workflow watch ${run}`, pipe);
  const text = [`$ krt ${command}`, ...screen, "", `$ krt workflow watch ${run} | cat`, steady(pipe.text)].join("\n");
  await expect(text).toMatchFileSnapshot(`golden/${file}.txt`);
}

const follow = (name: string): string => `workflow run ${name} --name ${name}-1 --follow`;
const messageOf = async (name: string) =>
  (await cluster.client.of(workflowRuns).get({ name, namespace })).status?.message;

const extract = job("fetch", 'echo "fetched 3 rows"; echo rows > "$KRUNTIME_ARTIFACTS_DIR/rows.csv"');
const load = job("insert", 'test -n "$DATABASE" || { echo "error: DATABASE is not set" >&2; exit 1; }; echo loaded', {
  needs: ["extract"],
});
const deployFix = (name: string) =>
  cluster.client.of(workflows).patch({ name, namespace }, { spec: { jobs: { load: { env: { DATABASE: "sales" } } } } });

test("success", async () => {
  await deploy("daily", { env: { DATABASE: "sales" }, jobs: { extract, load } });
  await record("success", "daily-1", follow("daily"));
});

test("a Python traceback", async () => {
  const script = 'def total(row):\n    return row["price"]\n\ntotal({})\n';
  const steps = [
    { name: "total", shell: "python", run: script },
    { name: "send", run: "true" },
  ];
  const report = { "runs-on": "bash", needs: ["extract"], steps };
  await deploy("sales", { jobs: { extract, report, upload: job("copy", "true", { needs: ["report"] }) } });
  await record("python-traceback", "sales-1", follow("sales"));

  expect(await messageOf("sales-1")).toBe("exit code 1: KeyError: 'price' (ExitNonZero in step total of job report)");
});

test("a pytest failure", async () => {
  const recorded = readFileSync(new URL("../fixtures/failed-steps/pytest.txt", import.meta.url), "utf8");
  const script = `cat <<'END'\n${recorded.replace(/^1> ?/gm, "")}END\nexit 1`;
  await deploy("cart", { jobs: { test: job("pytest", script) } });
  await record("pytest-failure", "cart-1", follow("cart"));

  expect(await messageOf("cart-1")).toMatch(/^exit code 1: FAILED test_cart.py::test_total - .*; 1 failed, 1 passed/);
});

test("a failed matrix", async () => {
  const script = `case \${{ matrix.region }} in
    north) exit 0;;
    west) echo "error: duplicate key 17" >&2;;
    *) echo "error: the warehouse of \${{ matrix.region }} is down" >&2;;
  esac; exit 1`;
  const matrix = { region: ["north", "south", "east", "west", "central"] };
  const strategy = { "fail-fast": false, "max-parallel": 1, matrix };
  await deploy("regions", { jobs: { load: job("copy", script, { strategy }) } });
  await record("failed-matrix", "regions-1", follow("regions"));
});

test("a gate", async () => {
  const steps = [
    { name: "approve", suspend: { message: "Release 1.4.2?" } },
    { name: "push", run: "true" },
  ];
  await deploy("release", { jobs: { ship: { "runs-on": "bash", steps } } });
  await record("gate", "release-1", follow("release"), async (out) => {
    await expect.poll(() => out.text).toContain("To reject it");
    await krt("workflow resume release-1");
  });
});

test("a blocked job", async () => {
  await deploy("model", { jobs: { train: job("fit", "true", { resources: { requests: { memory: "900Gi" } } }) } });
  const ctrlC = new AbortController();
  const newTerminal = () => new Capture({ isTerminal: true });
  const [live, get, pipe] = [newTerminal(), newTerminal(), new Capture()];

  const following = krt(follow("model"), live, ctrlC.signal);
  await expect.poll(() => live.text).toContain("request less");
  const frame = screenOf(live);
  await krt("workflow get model-1", get);

  // The pipe ends before the run stops, because a watch can miss the phase Stopping.
  const detach = new AbortController();
  const watching = krt("workflow watch model-1", pipe, detach.signal);
  await expect.poll(() => pipe.text).toContain("request less");
  detach.abort();
  await watching;

  ctrlC.abort();
  await following;

  const screens = [
    [`$ krt ${follow("model")}`, ...frame],
    ["$ krt workflow get model-1", ...screenOf(get)],
    ["(the first command, after Ctrl-C)", ...screenOf(live)],
  ];
  expect(screens.flat().filter((line) => line.length > live.columns())).toEqual([]);
  const parts = [...screens, ["$ krt workflow watch model-1 | cat", steady(pipe.text)]];
  await expect(parts.map((lines) => lines.join("\n")).join("\n\n")).toMatchFileSnapshot("golden/blocked-job.txt");
});

test("a Retry, and then a reuse", async () => {
  await deploy("orders", { jobs: { extract, load } });
  await krt(follow("orders"));
  await deployFix("orders");

  await record("retry", "orders-1", "workflow retry orders-1 --from-failed-step --follow");
  await record("reuse", "orders-2", "workflow run --reuse orders-1 --name orders-2 --follow");
});

test("the summary of a run explains that its child run was stopped", async () => {
  await deploy("inner", { jobs: { ask: { "runs-on": "bash", steps: [{ name: "approve", suspend: {} }] } } });
  await deploy("outer", { jobs: { call: { uses: "inner" } } });
  await krt("workflow run outer --name outer-1");
  const { status } = await cluster.until(workflowRuns, "outer-1", (run) => !!run.status?.jobs?.call?.workflowRunName);
  const child = status?.jobs?.call?.workflowRunName ?? "";
  await cluster.until(workflowRuns, child, (run) => run.status?.phase === "Running");
  await krt(`workflow stop ${child} --message unwanted`);

  const out = new Capture();
  await krt("workflow watch outer-1", out);
  expect(out.text).toContain(
    "\ncall failed: Stopped: stopped by krt-local: unwanted\n\nTo run the unfinished jobs again, use:\n",
  );

  await krt(`workflow get ${child}`, out);
  expect(out.text).toMatch(/job of WorkflowRun outer-1\. To see it, use:\n {2}krt workflow get outer-1 .*\n$/);
});
