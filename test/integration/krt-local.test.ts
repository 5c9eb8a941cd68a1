import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { persistentWorkspaces } from "#api/resources.ts";
import { systemConnect } from "#cli/system/connect.ts";
import { pods } from "#kube/builtin.ts";
import { Krt, processesBelow } from "./support/krt.ts";
import { krtInProcess } from "./support/krt-in-process.ts";
import { until } from "./support/until.ts";

/** Kept short, because socket paths under it have a length limit. */
let parent: string;
let directory: string;
let kubeconfig: string;

beforeAll(async () => {
  parent = await mkdtemp("/tmp/kl-");
  directory = join(parent, "s");
  kubeconfig = join(directory, "kubeconfig");
});
afterAll(async () => {
  await local("down", "--force");
  await rm(parent, { recursive: true, force: true });
});

const local = (...args: string[]) => krtInProcess(kubeconfig, ["local", ...args, "--state-dir", directory]);

const inProcess = (...args: string[]) => krtInProcess(kubeconfig, args);

async function podName(): Promise<string> {
  const { out } = await local("pod", "list");
  return /runtime-bash-\S+/.exec(out)?.[0] ?? "";
}

async function readySessions(): Promise<string[]> {
  const { out } = await inProcess("list", "--phase", "Ready", "-o", "name");
  return out.split("\n").flatMap((line) => line.split("/").at(-1) || []);
}

test("a missing cluster is reported", async () => {
  expect(await local("status")).toEqual({
    code: 1,
    out: "",
    err: `krt: no local cluster is running in ${directory}\n     Start one with \`krt local up\`, or choose another directory with --state-dir.\n`,
  });
  expect(await local("down")).toEqual({ code: 0, out: `No cluster is running in ${directory}\n`, err: "" });
  expect((await local("reset", "--yes")).out).toBe(`Nothing to remove: ${directory} does not exist\n`);
});

test("up in the background prints the kubeconfig once the cluster is usable, even if it is already running", async () => {
  expect(await local("up", "--detach", "--runtimes", "bash")).toEqual({ code: 0, out: `${kubeconfig}\n`, err: "" });
  expect(await inProcess("run", "--", "echo", "hello")).toEqual({ code: 0, out: "hello\n", err: "" });
  const again = await local("up", "--detach");
  expect(again).toEqual({
    code: 0,
    out: `${kubeconfig}\n`,
    err: expect.stringMatching(/^The cluster is already running as process \d+\.\n$/),
  });
  const foreground = await local("up");
  expect(foreground.code).toBe(1);
  expect(foreground.err).toMatch(
    /^krt: the state directory \S+ is in use by process \d+\n {5}Stop that cluster with `krt local down`/,
  );
});

test("status shows the cluster's location and what is running", async () => {
  const { code, out } = await local("status");
  expect(code).toBe(0);
  expect(out).toMatch(/^Address: +https:\/\/127\.0\.0\.1:\d+$/m);
  expect(out).toMatch(/^Process: +\d+$/m);
  expect(out).toMatch(/^Pods: +1 ready of 1$/m);
  expect(out).toMatch(/^Runs: +1: 1 Succeeded$/m);
});

test("a killed container restarts, and a killed Pod is replaced", async () => {
  const pod = await podName();
  expect((await local("pod", "kill", pod, "--container", "runtime")).out).toBe(
    `Container runtime of Pod ${pod} was killed\n`,
  );
  await expect.poll(async () => (await local("pod", "list")).out).toMatch(/ yes +Running +1 +/);
  expect((await local("pod", "kill", pod)).out).toBe(`Pod ${pod} was killed\n`);
  await expect.poll(podName).not.toBe(pod);
  expect((await inProcess("run", "--", "echo", "again")).out).toBe("again\n");
  const unknownPod = await local("pod", "kill", "nobody");
  expect(unknownPod).toMatchObject({
    code: 5,
    err: expect.stringMatching(/^krt: Pod "nobody" not found\n {5}Available Pods: runtime-bash-/),
  });
  expect((await local("pod", "kill", "x", "-c", "agent")).err).toContain("Valid containers: runtime, runtimed.");
});

test("down stops everything, and the next up restores the state", async () => {
  expect(await local("down")).toEqual({ code: 0, out: `Stopped the cluster in ${directory}\n`, err: "" });
  expect(await processesBelow(directory)).toEqual([]);
  const before = await readFile(kubeconfig, "utf8");
  expect((await local("up", "-d")).code).toBe(0);
  expect(await readFile(kubeconfig, "utf8")).toBe(before);
  expect((await inProcess("list", "--phase", "Succeeded", "-o", "name")).out.trim().split("\n")).toHaveLength(2);
});

test("a fifth session gets a second Pod instead of waiting for a slot", async () => {
  for (let n = 0; n < 5; n++) expect((await inProcess("session", "start", "--runtime", "bash")).code).toBe(0);
  expect((await local("status")).out).toMatch(/^Pods: +2 ready of 2$/m);
});

test("down keeps the files of open sessions, and the next up opens only those sessions again", async () => {
  const [open = "", paused = ""] = await readySessions();
  expect((await inProcess("session", "exec", open, "--", "sh", "-c", "echo precious > notes")).code).toBe(0);
  expect((await inProcess("session", "pause", paused)).code).toBe(0);

  expect((await local("down")).code).toBe(0);
  expect((await local("up", "-d")).code).toBe(0);

  expect(await inProcess("session", "exec", open, "--", "cat", "notes")).toMatchObject({ code: 0, out: "precious\n" });
  expect(await readySessions()).toHaveLength(4);
  expect(await readySessions()).not.toContain(paused);
});

test("if a session cannot be saved, down leaves the cluster running unless it is forced", async () => {
  const [session = ""] = await readySessions();
  const tooDeep = "d/".repeat(101);
  expect((await inProcess("session", "exec", session, "--", "mkdir", "-p", tooDeep)).code).toBe(0);

  expect(await local("down")).toMatchObject({ code: 1, out: "", err: expect.stringContaining(session) });
  expect(await readySessions()).toHaveLength(4);

  expect((await local("down", "--force")).code).toBe(0);
  expect(await processesBelow(directory)).toEqual([]);
  expect((await local("up", "-d")).code).toBe(0);
});

/** Replaces the cluster with a foreground cluster, and runs a command in a new session. */
async function foregroundWithSession(script: string): Promise<{ up: Krt; session: string }> {
  expect((await local("down", "--force")).code).toBe(0);
  const up = await Krt.start(["local", "up", "--state-dir", directory]);
  onTestFinished(async () => {
    up.child.kill("SIGKILL");
    await up.cleanUp();
    await local("up", "-d");
  });
  await up.until("The cluster is ready");
  const session = (await inProcess("session", "start", "--runtime", "bash")).out.trim();
  expect((await inProcess("session", "exec", session, "--", "sh", "-c", script)).code).toBe(0);
  return { up, session };
}

test("SIGTERM keeps the files of open sessions", async () => {
  const { up, session } = await foregroundWithSession("echo precious > notes");

  up.child.kill("SIGTERM");

  expect((await up.ended).code).toBe(0);
  expect((await local("up", "-d")).code).toBe(0);
  expect(await inProcess("session", "exec", session, "--", "cat", "notes")).toMatchObject({ out: "precious\n" });
});

test("if a session cannot be saved, Ctrl-C leaves the cluster running until a second signal", async () => {
  const { up, session } = await foregroundWithSession(`mkdir -p ${"d/".repeat(101)}`);

  up.child.kill("SIGINT");

  await expect.poll(() => up.err, { timeout: 30_000 }).toMatch(new RegExp(`still running.*${session}`, "s"));
  expect((await inProcess("session", "exec", session, "--", "test", "-d", "d")).code).toBe(0);

  up.child.kill("SIGTERM");

  expect((await up.ended).code).toBe(130);
  expect(await processesBelow(directory)).toEqual([]);
});

test("down with --force stops a cluster without an attempt to save its sessions", async () => {
  const { up } = await foregroundWithSession(`mkdir -p ${"d/".repeat(101)}`);

  expect((await local("down", "--force")).code).toBe(0);

  expect(await up.ended).toMatchObject({ code: 0, err: "" });
});

test("a Runtime with only a store saves the workspace of a deleted Pod, and down waits for that save", async () => {
  const metadata = { name: "work", namespace: "default" };
  const { client, close } = await systemConnect({ file: kubeconfig });
  await client.of(persistentWorkspaces).create({ metadata, spec: { runtime: "bash" } });
  const write = [
    "run",
    "--runtime",
    "bash",
    "--workspace",
    "work",
    "--",
    "sh",
    "-c",
    "head -c 100M /dev/urandom >data",
  ];
  expect((await inProcess(...write)).code).toBe(0);

  const { status } = await client.of(persistentWorkspaces).get(metadata);
  await client.of(pods).delete({ ...metadata, name: status?.boundPod ?? "" });
  await until(client, persistentWorkspaces, metadata, (workspace) => workspace.status?.save !== undefined, 60_000);
  await close();
  expect((await local("down")).code).toBe(0);

  expect((await local("up", "-d")).code).toBe(0);
  expect(await inProcess("workspace", "restore", "work", "restored")).toMatchObject({
    code: 0,
    err: expect.not.stringContaining("krt:"),
  });
  const read = await inProcess("run", "--runtime", "bash", "--workspace", "restored", "--", "stat", "-c", "%s", "data");
  expect(read).toMatchObject({ code: 0, out: `${100 * 2 ** 20}\n` });
});

test("reset asks for confirmation, deletes all state, and leaves unrelated directories alone", async () => {
  expect((await local("reset")).err).toBe("krt: nothing was removed\n     Answer y, or pass --yes.\n");
  expect(await local("reset", "--yes")).toEqual({ code: 0, out: `Removed ${directory}\n`, err: "" });
  expect(existsSync(directory)).toBe(false);
  expect(await processesBelow(directory)).toEqual([]);
  const foreign = await krtInProcess(kubeconfig, ["local", "reset", "--yes", "--state-dir", "examples"]);
  expect(foreign.code).toBe(2);
  expect(foreign.err).toMatch(/is not the state directory of a local cluster\n/);
  expect(existsSync("examples/README.md")).toBe(true);
});
