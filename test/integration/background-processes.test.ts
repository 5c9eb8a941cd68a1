/** Every way in which a session or a function can end also ends its processes. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { systemMachine } from "#cli/system/machine.ts";
import { createClient } from "#clients/client.ts";
import { systemProcesses } from "#runtime/executor/proc-scan.ts";
import { type OpenSessionOptions, openSession } from "#sdk/sessions/open.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { bashRun, bashRuntime, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;
const directory = mkdtempSync(`${tmpdir()}/background-`);

beforeAll(async () => {
  cluster = await TestCluster.start();
  const { artifactStore: _, ...spec } = bashRuntime().spec;
  await cluster.create(runtimes, { ...bashRuntime(), spec: { ...spec, capacity: { resources: { runs: "16" } } } });
  await cluster.ready("bash", 1);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});

/** Starts four daemons and records their process IDs. The last one has nothing left that ties it to its command. */
function daemons(name: string): string {
  const file = `${directory}/${name}`;
  const daemon = `sh -c 'echo $$ >> ${file}; exec sleep 300' > /dev/null 2>&1 < /dev/null &`;
  return `: > ${file}; ${daemon} nohup ${daemon} (setsid ${daemon}); (env -i setsid ${daemon})
    until [ $(wc -l < ${file}) = 4 ]; do sleep 0.01; done`;
}

function survivors(name: string): number[] {
  const pids = readFileSync(`${directory}/${name}`, "utf8").trim().split("\n").map(Number);
  expect(pids).toHaveLength(4);
  const running = systemProcesses.scan().map(({ pid }) => pid);
  return pids.filter((pid) => running.includes(pid));
}

function open(name: string, options: Partial<OpenSessionOptions> = {}) {
  const context = { client: createClient(cluster.transport), namespace, clock: systemClock, random: systemRandom };
  return openSession({ runtime: "bash", name, ...options }, context);
}

async function sessionWithDaemons(name: string, options: Partial<OpenSessionOptions> = {}) {
  const session = await open(name, options);
  expect(await session.exec(daemons(name))).toMatchObject({ exitCode: 0 });
  return session;
}

async function functionWithDaemons(name: string, idleTimeoutSeconds?: number): Promise<void> {
  const source = {
    inline: `${daemons(name)}\nhandle() { touch ${directory}/${name}.called; sleep 300; }`,
    inlinePath: "main.sh",
  };
  const mode = { function: { handler: "main.handle", ...(idleTimeoutSeconds && { idleTimeoutSeconds }) } };
  await cluster.create<Run>(runs, { metadata: { name, namespace }, spec: { runtime: "bash", source, mode } });
  await cluster.until(runs, name, ({ status }) => status?.phase === "Ready" || status?.completionTime !== undefined);
}

const terminate = (name: string, mode: "Drain" | "Immediate") =>
  cluster.client.of(runs).patch({ name, namespace }, { spec: { termination: { mode } } });

async function expectEnd(name: string, phase: string): Promise<void> {
  expect((await cluster.finished(name)).status).toMatchObject({ phase });
  expect(survivors(name)).toEqual([]);
}

async function crash(component: "agent" | "executor"): Promise<void> {
  const [pod] = await cluster.ready("bash", 1);
  expect(await systemMachine("").crash(pod?.metadata.uid ?? "", component)).toBe(1);
}

const terminations = [
  ["Drain", "Succeeded"],
  ["Immediate", "Cancelled"],
] as const;

test.concurrent.each(terminations)("termination mode %s ends the processes of a session", async (mode, phase) => {
  const name = `session-${phase.toLowerCase()}`;
  (await sessionWithDaemons(name)).disconnect();
  await terminate(name, mode);
  await expectEnd(name, phase);
});

test.concurrent.each(terminations)("termination mode %s ends the processes of a function", async (mode, phase) => {
  const name = `function-${phase.toLowerCase()}`;
  await functionWithDaemons(name);
  expect(survivors(name)).toHaveLength(4);
  await terminate(name, mode);
  await expectEnd(name, phase);
});

test.concurrent.each([
  ["idle", { idleTimeoutSeconds: 4 }],
  ["lease", { leaseTimeoutSeconds: 4 }],
  ["run", { timeoutSeconds: 6 }],
])("the %s timeout ends the processes of a session", async (name, options) => {
  (await sessionWithDaemons(name, options)).disconnect();
  await expectEnd(name, "Timeout");
});

test.concurrent("the idle timeout ends the processes of a function", async () => {
  await functionWithDaemons("idle-function", 1);
  await expectEnd("idle-function", "Timeout");
});

test("processes survive other commands and the cleanup after other Runs, until the Run is deleted", async () => {
  const session = await sessionWithDaemons("deleted");
  await cluster.create(runs, bashRun("task", daemons("task")));
  await cluster.finished("task");
  await expect.poll(() => survivors("task")).toEqual([]);
  await session.exec("true");
  expect(survivors("deleted")).toHaveLength(4);
  session.disconnect();
  await cluster.client.of(runs).delete({ name: "deleted", namespace });
  await expect.poll(() => survivors("deleted")).toEqual([]);
});

test("a session that opens right after another was closed starts when the other's processes have exited", async () => {
  const first = await sessionWithDaemons("first");
  const lock = `${directory}/lock`;
  // Like a server that holds its port until SIGKILL.
  await first.exec(`trap '' TERM; exec 9> ${lock}; flock 9; sleep 300 > /dev/null 2>&1 &`);
  await first.close();
  await using next = await open("next");
  expect(await next.exec(["flock", "--nonblock", lock, "true"])).toMatchObject({ exitCode: 0 });
});

test("a restarted agent ends the processes of deleted sessions, finishes drains, and keeps live sessions", async () => {
  const [live, draining] = await Promise.all([sessionWithDaemons("live"), sessionWithDaemons("draining")]);
  const orphan = await sessionWithDaemons("orphan");
  // The agent handles messages in order, so it has told the executor to forget the command when this call returns.
  await orphan.writeFile("acknowledged", "");
  orphan.disconnect();
  const waiting = draining.spawn(`echo started; until [ -e ${directory}/finish ]; do sleep 0.05; done`);
  await waiting.output[Symbol.asyncIterator]().next();
  draining.disconnect();
  await terminate("draining", "Drain");
  await cluster.until(runs, "draining", ({ status }) => status?.phase === "Finalizing");

  await crash("agent");
  await cluster.client.of(runs).delete({ name: "orphan", namespace });
  await expect.poll(() => survivors("orphan")).toEqual([]);
  await live.exec("true");
  expect(survivors("live")).toHaveLength(4);
  writeFileSync(`${directory}/finish`, "");
  await expectEnd("draining", "Succeeded");
  await live.close();
  await expectEnd("live", "Succeeded");
});

test("a restarted agent finishes the drain of a function", async () => {
  await functionWithDaemons("busy");
  const { metadata, status } = await cluster.get(runs, "busy");
  const socketPath = status?.endpoint?.url.replace(/^unix:/, "");
  const call = request({ socketPath, path: `/runs/${metadata.uid}/call`, method: "POST" }).end();
  call.on("error", () => {}); // the call ends with the agent
  await expect.poll(() => existsSync(`${directory}/busy.called`)).toBe(true);
  await terminate("busy", "Drain");
  await cluster.until(runs, "busy", (run) => run.status?.phase === "Finalizing");
  await crash("agent");
  await expectEnd("busy", "Succeeded");
});

test("a killed executor is restarted without the processes of its sessions", async () => {
  (await sessionWithDaemons("lost")).disconnect();
  await crash("executor");
  await expectEnd("lost", "Failed");
});

test("the end of a Pod ends the processes of its sessions", async () => {
  (await sessionWithDaemons("evicted")).disconnect();
  await cluster.killPod((await cluster.get(runs, "evicted")).status?.assignedPod ?? "");
  await expect.poll(() => survivors("evicted")).toEqual([]);
});
