import { Agent, request } from "undici";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { New } from "#api/meta.ts";
import { runs, runtimes } from "#api/resources.ts";
import { systemMachine } from "#cli/system/machine.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec });
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

type FunctionMode = NonNullable<NonNullable<Run["spec"]["mode"]>["function"]>;

function functionRun(name: string, inlinePath: string, inline: string, mode: Partial<FunctionMode> = {}): New<Run> {
  const handler = `${inlinePath.replace(/\.\w+$/, "")}.handle`;
  const spec = { runtime: "bash", source: { inline, inlinePath }, mode: { function: { handler, ...mode } } };
  return { metadata: { name, namespace }, spec };
}

async function deploy(run: New<Run>): Promise<Run> {
  await cluster.create<Run>(runs, run);
  return cluster.until(
    runs,
    run.metadata.name,
    ({ status }) => status?.phase === "Ready" || status?.completionTime !== undefined,
  );
}

async function call({ metadata, status }: Run, body: string) {
  const socket = status?.endpoint?.url.replace(/^unix:/, "") ?? "";
  const dispatcher = new Agent({ connect: { socketPath: socket } });
  try {
    const response = await request(`http://localhost/runs/${metadata.uid}/call`, { dispatcher, method: "POST", body });
    return { code: response.statusCode, text: await response.body.text() };
  } finally {
    await dispatcher.close();
  }
}

test.each([
  ["py", "import os\nprint('loaded')\ndef handle(event):\n  print('called')\n  return [event, os.getpid()]"],
  [
    "mjs",
    "console.log('loaded');\nexport const handle = (event) => { console.log('called'); return [event, process.pid]; };",
  ],
  ["sh", "echo loaded\nhandle() { echo called >&2; printf '[%s,%s]' \"$(cat)\" $$; }"],
])(
  "a function in a .%s file serves many calls in one process, logs, and succeeds when drained",
  async (ending, source) => {
    const name = `warm-${ending}`;
    const run = await deploy(functionRun(name, `greet.${ending}`, source));
    expect(run.status).toMatchObject({ phase: "Ready", endpoint: { protocol: "HTTP" } });
    const first = await call(run, "1");
    const second = await call(run, "2");
    expect([first, second]).toMatchObject([{ code: 200 }, { code: 200 }]);
    const [one, pid] = JSON.parse(first.text);
    const [two, again] = JSON.parse(second.text);
    expect([one, two, again]).toEqual([1, 2, pid]);

    await cluster.client.of(runs).patch({ name, namespace }, { spec: { termination: { mode: "Drain" } } });
    expect((await cluster.finished(name)).status).toMatchObject({ phase: "Succeeded" });
    expect((await cluster.logOf(name)).map(({ message }) => message)).toEqual(["loaded", "called", "called"]);
    expect((await call(run, "3")).code).toBe(409);
  },
);

test("a handler that cannot be loaded fails the Run and reports why", async () => {
  const run = await deploy(functionRun("broken", "greet.py", "import nothing_of_that_name"));
  expect(run.status).toMatchObject({ phase: "Failed", reason: "StartFailed" });
  expect(run.status?.message).toMatch(/No module named 'nothing_of_that_name'/);
});

const echoHandler = "def handle(event): return event";

test.each([
  ["is not called for its idle timeout", { mode: { idleTimeoutSeconds: 1 } }, /no requests were received for 1s/],
  ["lives longer than spec.timeout", { timeout: "2s" }, /longer than 2s/],
])(
  "a function that %s ends with phase Timeout",
  async (_, { mode, timeout }: { mode?: object; timeout?: string }, why) => {
    const name = timeout === undefined ? "idle" : "old";
    const run = functionRun(name, "answer.py", echoHandler, mode);
    await deploy({ ...run, spec: { ...run.spec, ...(timeout !== undefined && { timeout }) } });
    expect((await cluster.finished(name)).status).toMatchObject({
      phase: "Timeout",
      message: expect.stringMatching(why),
    });
  },
);

test("a function survives its agent being killed, and fails when its Pod is lost", async () => {
  const run = await deploy(functionRun("survivor", "answer.py", echoHandler));
  expect(await call(run, "1")).toEqual({ code: 200, text: "1" });
  expect(await systemMachine("krt").crash(run.status?.assignedPodUID ?? "", "agent")).toBe(1);
  await expect.poll(() => call(run, "2").catch(() => undefined)).toEqual({ code: 200, text: "2" });
  expect((await cluster.get(runs, "survivor")).status?.phase).toBe("Ready");

  await cluster.killPod(run.status?.assignedPod ?? "");
  expect((await cluster.finished("survivor")).status).toMatchObject({ phase: "Failed", reason: "PodDeleted" });
});
