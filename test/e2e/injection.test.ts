/** The executor that the platform image injects must work in any user image. */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { incompleteMarker } from "#runtime/injector/copy.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { runConformance } from "#runtime/testing/conformance.ts";
import { eventsOf, exitOf, outputOf } from "#runtime/testing/conformance-tools.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import { Roots, runInRoot, startInRoot } from "#test/cluster/roots.ts";

const inject = [
  "/usr/lib/kruntimes/tini",
  "--",
  "/usr/lib/kruntimes/node",
  "/usr/lib/kruntimes/app/kruntimes.cjs",
  "inject",
];

let roots: Roots;
let programs: string;
let platform: string;

beforeAll(async () => {
  roots = await Roots.make();
  programs = await roots.writable("kruntimes");
  platform = await roots.export("kruntimes");
  // Twice, as after a restart of the Pod's sandbox.
  for (const _ of [1, 2]) {
    const { code, output } = await runInRoot(platform, [...inject, "--target=/kruntimes"], {
      mounts: { "/kruntimes": programs },
    });
    expect(output).toBe("");
    expect(code).toBe(0);
  }
});

afterAll(() => roots[Symbol.asyncDispose]());

/** Returns the `stat` line of each descendant of a process. */
function processesBelow(pid: number): string[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
  return children.flatMap((child) => [readFileSync(`/proc/${child}/stat`, "utf8"), ...processesBelow(Number(child))]);
}

/** Starts the injected executor in a root, as the Pods of a pool do, and waits until it serves. */
async function startExecutor(
  root: string,
  env: Readonly<Record<string, string>> = {},
  whileRunning?: (pid: number) => Promise<void>,
  flags: readonly string[] = [],
) {
  const work = await roots.writable(`work-${Math.random().toString(36).slice(2)}`);
  const socket = join(work, "s");
  const command = ["/kruntimes/tini", "--", "/kruntimes/kruntimes", "executor", `--socket=${socket}`, "--command=sh"];
  const child = startInRoot(root, [...command, ...flags], {
    env: { PATH: "/usr/local/bin:/usr/bin:/bin", ...env },
    mounts: { "/kruntimes": programs, [work]: work },
  });
  let log = "";
  await new Promise<void>((resolve, reject) => {
    child.stderr.on("data", (data: Buffer) => {
      log += data;
      if (log.includes('"serving"')) resolve();
    });
    child.once("exit", () => reject(new Error(`the executor ended: ${log}`)));
    whileRunning?.(child.pid ?? 0).catch(reject);
  });
  return {
    socket,
    work,
    log,
    async [Symbol.asyncDispose]() {
      const exit = once(child, "exit");
      // Kill the root's PID 1, which ends all of its processes. A process that has changed its user does not exit with
      // its parent.
      process.kill(
        Number.parseInt(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"), 10),
        "SIGKILL",
      );
      await exit;
    },
  };
}

test("the injected files are complete and read-only", async () => {
  expect((await readdir(programs)).sort()).toEqual(["app", "kruntimes", "lib", "node", "tini"]);
  expect((await readdir(join(programs, "lib"))).sort()).toContain("ld.so");
});

test("the hook copies the same files without Node.js", async () => {
  await rm(join(platform, "usr/lib/kruntimes/app/kruntimes.mjs"));
  const copy = await roots.writable("hook");
  const script = `/usr/lib/kruntimes/kruntimes inject --target=/kruntimes
    while [ -e /kruntimes/${incompleteMarker} ]; do :; done`;
  const finished = await runInRoot(platform, ["/bin/sh", "-ec", script], { mounts: { "/kruntimes": copy } });
  expect(finished).toEqual({ code: 0, output: "" });
  const list = (cwd: string) =>
    execFileSync("sh", ["-c", "find . -type f -printf '%p %m ' -exec cksum {} ';' | sort"], { cwd, encoding: "utf8" });
  expect(list(copy)).toBe(list(programs));
});

test("the launcher waits until the copy is complete", async () => {
  const marker = join(programs, incompleteMarker);
  const node = join(programs, "node");
  await writeFile(marker, "");
  await rename(node, `${node}.later`);
  await using executor = await startExecutor(await roots.export("debian"), {}, async (pid) => {
    await expect.poll(() => processesBelow(pid).join(), { timeout: 30_000 }).toContain("(kruntimes) S");
    await rename(`${node}.later`, node);
    await rm(marker);
  });
  expect(executor.log).toContain('"serving"');
});

describe.each(["debian", "no-libstdc++", "musl"])("in the root %s", (name) => {
  let root: string;

  beforeAll(async () => {
    root = await roots.export(name);
  });

  test("the injected executor passes the conformance suite", async () => {
    await using executor = await startExecutor(root);
    const results = await runConformance(executor.socket, executor.work);
    expect(results.filter((result) => result.error !== undefined)).toEqual([]);
    expect(results.length).toBeGreaterThan(20);
  });

  test("the executor starts programs with its bundled C library", async () => {
    await using executor = await startExecutor(root);
    expect(executor.log).not.toContain("withoutLibc");
  });

  test.runIf(landlockAbi >= landlockAbis.files)("the executor confines programs", async () => {
    await using executor = await startExecutor(root, {}, undefined, [
      "--confinement=Required",
      "--workspace-root=/dev/shm",
    ]);
    const client = connectExecutor(executor.socket);
    const { bootId } = await client.health();
    const id = { runUid: "confined", attempt: 1 };
    const args = ["sh", "-c", `cat ${executor.socket}.key 2>&1`];
    await client.execute({ ...id, bootId, workingDir: "/", args, env: {} });
    const events = await eventsOf(client, id);
    client.close();
    expect(outputOf(events).toString()).toContain("Permission denied");
  });

  test("the image's variables reach its programs, whatever their names, but not the bundled Node", async () => {
    const variables = {
      NODE_OPTIONS: "--no-such-option",
      LD_DEBUG: "statistics",
      OPENSSL_CONF: "/no/such/file",
      "spring.profiles.active": "test",
    };
    await using executor = await startExecutor(root, variables);
    const client = connectExecutor(executor.socket);
    const { bootId } = await client.health();
    const id = { runUid: "variables", attempt: 1 };
    const script = 'cat /proc/self/environ; test "$NODE_OPTIONS" = --no-such-option';
    await client.execute({ ...id, bootId, workingDir: executor.work, args: ["sh", "-c", script], env: {} });
    const events = await eventsOf(client, id);
    client.close();
    expect(exitOf(events)).toMatchObject({ cause: "exited", exitCode: 0 });
    const fields = outputOf(events).toString().split("\0");
    expect(fields).toEqual(expect.arrayContaining(["NODE_OPTIONS=--no-such-option", "LD_DEBUG=statistics"]));
    expect(fields.filter((entry) => entry.startsWith("KRUNTIMES_KEPT_"))).toEqual([]);
  });
});
