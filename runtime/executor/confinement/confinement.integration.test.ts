import { randomUUID } from "node:crypto";
import {
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { constants } from "node:os";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type ConfinementMode, landlockAbis } from "#api/runtimes/confinement.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { eventsOf, exitOf, outputOf } from "#runtime/testing/conformance-tools.ts";
import { landlockAbi, withoutSystemCall } from "#runtime/testing/landlock.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";

async function startPod(mode: ConfinementMode, below: readonly string[] = []) {
  // As in a Pod, the volumes are not below /tmp.
  const root = mkdtempSync("/var/tmp/confinement-");
  for (const name of ["workspace", "socket", "volume"]) mkdirSync(`${root}/${name}`);
  symlinkSync("workspace", `${root}/link`);
  const socket = `${root}/socket/s`;
  const executor = await startTestExecutor(socket, {
    below,
    confinement: { mode, workspaceRoot: `${root}/workspace` },
  });
  const client = connectExecutor(socket);
  const health = await client.health();

  /** Without a `backgroundOwner`, the Run is a session. */
  function createRun(base: Partial<ExecuteRequest> = {}) {
    const id = { runUid: randomUUID(), attempt: 1 };
    const directory = `${root}/workspace/${id.runUid}`;
    mkdirSync(directory);
    async function exec(command: string | string[], options: Partial<ExecuteRequest> = {}) {
      const request = {
        ...id,
        ...(base.backgroundOwner === undefined && { operation: randomUUID() }),
        bootId: health.bootId,
        workingDir: directory,
        allowedPaths: [directory],
        args: typeof command === "string" ? ["bash", "-ec", `exec 2>&1; ${command}`] : command,
        env: { LC_ALL: "C" },
        ...base,
        ...options,
      };
      await client.execute(request);
      const events = await eventsOf(client, request);
      return { ...exitOf(events), output: outputOf(events).toString().trim() };
    }

    return { id, directory, exec };
  }

  async function stop(): Promise<void> {
    client.close();
    expect(await executor.end("SIGTERM")).toEqual({ code: 143, signal: null });
    rmSync(root, { recursive: true });
  }

  return { root, pid: executor.pid, client, health, createRun, stop };
}

const denied = { exitCode: 1, output: expect.stringMatching(/Permission denied|not permitted|cross-device/) };
const startServer = "sleep 600 >/dev/null 2>&1 & echo $!";
const terminal = { columns: 100, rows: 30 };

describe.runIf(landlockAbi >= landlockAbis.files)("a confined program", () => {
  let pod: Awaited<ReturnType<typeof startPod>>;
  beforeAll(async () => {
    // As in a Pod, the executor has no capabilities.
    pod = await startPod(
      "Required",
      process.getuid?.() === 0 ? ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] : [],
    );
    expect(pod.health).toMatchObject({ healthy: true, confinement: { abi: landlockAbi, problem: "" } });
  });
  afterAll(() => pod.stop());

  test("cannot use files in /tmp if the request denies it, but can use directories, links and sockets", async () => {
    using shared = mkdtempDisposableSync("/tmp/confinement-");
    const other = pod.createRun();
    expect(await other.exec(`echo other > ${shared.path}/orders`)).toMatchObject({ exitCode: 0 });

    const { exec } = pod.createRun({ deniesTmp: true });
    for (const command of ["cat orders", "echo mine > orders", "touch new", 'touch "$OLDPWD/a"; mv "$OLDPWD/a" .'])
      expect(await exec(`cd ${shared.path}; ${command}`), command).toMatchObject(denied);

    const bind = `python3 -c 'import os, socket; socket.socket(socket.AF_UNIX).bind("a"); os.rename("a", "b")'`;
    const allowed = `cd ${shared.path}; mkdir d; ln -s "$OLDPWD" d/link; touch d/link/file; ${bind}; rm -r d b`;
    expect(await exec(allowed)).toMatchObject({ exitCode: 0, output: "" });
  });

  describe.each<[string, Partial<ExecuteRequest>]>([
    ["in a session", {}],
    ["on a terminal", { terminal }],
    ["in a job", { backgroundOwner: "job" }],
  ])("%s", (_, base) => {
    test("uses its directory, the image and other volumes", async () => {
      const script = `mkdir a b; echo ok > a/f; ln a/f b/f; ls / > /dev/null; cp b/f ${pod.root}/volume; cat b/f > /dev/stdout`;
      expect(await pod.createRun(base).exec(script)).toMatchObject({ exitCode: 0, output: "ok" });
    });

    test("cannot use the files or the environment of another Run", async () => {
      const other = pod.createRun();
      const { output: pid } = await other.exec(`echo kept > f; ${startServer}`);
      const file = `${other.directory}/f`;
      for (const script of [
        `cat ${file}`,
        `cat ${pod.root}/link/${other.id.runUid}/f`,
        `echo > ${file}`,
        `mv ${file} .`,
        `ln ${file} .`,
        `rm -rf ${pod.root}/workspace/*`,
        `cat /proc/${pid}/cwd/f`,
        `cat /proc/${pid}/environ > /dev/null`,
        ...(landlockAbi >= landlockAbis.signals ? [`kill ${pid}`, `kill -0 ${pod.pid}`] : []),
      ]) {
        expect(await pod.createRun(base).exec(script), script).toMatchObject(denied);
      }

      expect(readFileSync(file, "utf8")).toBe("kept\n");
    });
  });

  test("finds no socket of the executor, and cannot read or replace the key", async () => {
    expect(readdirSync(`${pod.root}/socket`)).toEqual(["s.key"]);
    for (const script of ["cat s.key", "rm -f s.key", "touch s"]) {
      expect(await pod.createRun().exec(`cd ${pod.root}/socket; ${script}`)).toMatchObject(denied);
    }
  });

  test("cannot read the executor through the thread that started it", async () => {
    const { output } = await pod.createRun().exec(`cat /proc/${pod.pid}/task/*/environ 2> /dev/null | wc -c`);
    expect(output).toBe("0");
  });

  test("inspects and stops an earlier command of its session", async () => {
    const session = pod.createRun();
    const { output: pid } = await session.exec(startServer);
    const end = await session.exec(`readlink /proc/${pid}/cwd; kill ${pid}`, { terminal });
    expect(end).toMatchObject({ exitCode: 0, output: session.directory });
  });

  test.runIf(landlockAbi >= landlockAbis.signals)("stops a server of its job, but not of another job", async () => {
    const first = pod.createRun({ backgroundOwner: "a" });
    const { output: pid } = await first.exec(startServer);
    await pod.client.forget(first.id);
    expect(await pod.createRun({ backgroundOwner: "b" }).exec(`kill ${pid}`)).toMatchObject(denied);
    expect(await pod.createRun({ backgroundOwner: "a" }).exec(`kill ${pid}`)).toMatchObject({ exitCode: 0 });
  });

  test("has a controlling terminal, no blocked signals and no descriptors of the executor", async () => {
    const { exec } = pod.createRun({ terminal });
    expect((await exec("stty size < /dev/tty")).output).toBe("30 100");
    expect((await exec(["ls", "-l", "/proc/self/fd"])).output).not.toMatch(/ptmx|landlock|volume|\d\d -> \/dev\/pts/);
    expect((await exec(["grep", "SigBlk", "/proc/self/status"])).output).toMatch(/\s0+$/);
  });

  test("is found as by execvp, and stays confined", async () => {
    const { directory, exec } = pod.createRun();
    writeFileSync(`${directory}/plain`, `/bin/cat ${pod.root}/socket/s.key 2>&1`, { mode: 0o755 });
    writeFileSync(`${directory}/data`, "");
    const env = { PATH: "/missing:.:/bin", LC_ALL: "C" };
    expect(await exec(["plain"], { env })).toMatchObject(denied);
    expect(await exec(["data"], { env })).toMatchObject({ cause: "start-failed", exitCode: 126 });
    expect(await exec(["missing"], { env })).toMatchObject({ exitCode: 127, message: "missing was not found" });
    expect((await exec(["echo", "x".repeat(3 << 20)])).message).toContain("size limit");
    expect((await exec(["echo", "größer", "", "😀"])).output).toBe("größer  😀");
  });

  test("uses a directory that was created after the executor started", async () => {
    mkdirSync(`${pod.root}/late`);
    expect(await pod.createRun().exec(`touch ${pod.root}/late/f`)).toMatchObject({ exitCode: 0 });
  });

  test("does not start if one of its directories is a link", async () => {
    const end = await pod.createRun().exec("true", { allowedPaths: [`${pod.root}/link`] });
    expect(end).toMatchObject({ cause: "start-failed", message: expect.stringContaining(`${pod.root}/link`) });
  });

  test("leaves no thread in the executor", async () => {
    const threads = () => readdirSync(`/proc/${pod.pid}/task`).length;
    const before = threads();
    for (let index = 0; index < 40; index++) {
      const backgroundOwner = `job-${index}`;
      const run = pod.createRun(index % 2 ? { backgroundOwner } : {});
      expect(await run.exec(["true"])).toMatchObject({ exitCode: 0 });
      await pod.client.forget(run.id);
      if (index % 2) await pod.client.cancel({ runUid: backgroundOwner, attempt: 1 }, 0);
    }

    await expect.poll(threads, { timeout: 20_000 }).toBeLessThanOrEqual(before);
  });

  test("does not start with Required if the rules cannot be applied", async () => {
    const { health, createRun, stop } = await startPod("Required", withoutSystemCall(446, constants.errno.EPERM));
    onTestFinished(stop);
    const message = expect.stringContaining("could not apply the Landlock rules (EPERM)");
    expect(health).toMatchObject({ healthy: false, message, confinement: { abi: 0 } });
    expect(await createRun().exec("true")).toMatchObject({ cause: "start-failed", message });
  });
});

test("without Landlock, BestEffort runs programs and reports why they are not confined", async () => {
  const { health, createRun, stop } = await startPod("BestEffort", withoutSystemCall(444, constants.errno.ENOSYS));
  onTestFinished(stop);
  const problem = "the kernel or the sandbox does not have Landlock (ENOSYS)";
  expect(health).toMatchObject({ healthy: true, confinement: { abi: 0, problem } });
  expect(await createRun().exec("true")).toMatchObject({ exitCode: 0 });
});
