/** Compares the executor with the real pyenv, which gets a temporary root with virtual environments as its versions. */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { findProgram } from "#runtime/executor/interpreter.ts";
import { type RunningExecutor, startExecutor } from "#runtime/executor/main.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import type { RemoteExecutor } from "#runtime/link/remote-executor.ts";
import { eventsOf, exitOf, outputOf } from "#runtime/testing/conformance-tools.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import { startTestExecutor } from "#runtime/testing/test-executor.ts";

const pyenv = findProgram("pyenv", process.env.PATH) ?? "";

describe.skipIf(pyenv === "")("with pyenv's shim as python3", () => {
  let directory = "";
  let root = "";
  let path = "";
  let executor: RunningExecutor;
  let client: RemoteExecutor;
  let nextId = 0;

  const createEnvironment = (at: string) => execFileSync("python3", ["-m", "venv", "--without-pip", at]);
  const pythonOf = (version: string) => `${root}/versions/${version}/bin/python3`;
  const shimCalls = () => readFileSync(`${root}/calls`, "utf8").length;

  function install(version: string): void {
    createEnvironment(`${root}/versions/${version}`);
    execFileSync(pyenv, ["rehash"], { env: { PATH: "/usr/bin:/bin", PYENV_ROOT: root } });
  }

  beforeAll(async () => {
    directory = realpathSync(mkdtempSync(`${tmpdir()}/shims-`));
    root = `${directory}/pyenv`;
    path = `${root}/shims:/usr/bin:/bin`;
    for (const version of ["3.1.0", "3.2.0"]) install(version);
    mkdirSync(`${root}/pyenv.d/exec`, { recursive: true });
    writeFileSync(`${root}/pyenv.d/exec/count.bash`, `printf . >> ${root}/calls\n`);
    writeFileSync(`${root}/version`, "3.1.0\n");
    writeFileSync(`${directory}/script`, "import json, os, sys\nprint(json.dumps([sys.executable, dict(os.environ)]))");

    const socketPath = `${directory}/s`;
    executor = await startExecutor({ socketPath, interpreter: "python", containerEnv: { PATH: path } });
    client = connectExecutor(socketPath);
  });

  afterAll(async () => {
    client.close();
    await executor.stop(0);
    rmSync(directory, { recursive: true });
  });

  const newProject = () => mkdtempSync(`${directory}/project-`);

  async function execute(workingDir: string, env: Record<string, string> = {}) {
    const id = { runUid: `run-${nextId++}`, attempt: 1 };
    await client.execute({ ...id, bootId: executor.bootId, workingDir, script: `${directory}/script`, args: [], env });
    return eventsOf(client, id);
  }

  async function step(workingDir: string, env: Record<string, string> = {}) {
    const [python, variables] = JSON.parse(outputOf(await execute(workingDir, env)).toString());
    const { _, SHLVL, KRUNTIME_RUN_UID, ...stable } = variables;
    return { python, variables: stable };
  }

  /** Returns the interpreter of three equal steps. With new inputs, the first uses the shim and the others do not. */
  async function pythonIn(workingDir: string, env: Record<string, string> = {}): Promise<string> {
    const first = await step(workingDir, env);
    expect([await step(workingDir, env), await step(workingDir, env)]).toEqual([first, first]);
    return first.python;
  }

  test.runIf(landlockAbi >= landlockAbis.files).each([
    ["on Kubernetes runs the shim for every step", {}, 4],
    ["on a local cluster bypasses the shim", { KRUNTIMES_TMP_PREFIX: "/tmp/krt-shims-" }, 2],
  ])("a confined executor %s", async (_, env, expectedCalls) => {
    const pod = newProject();
    for (const name of ["workspace", "socket"]) mkdirSync(`${pod}/${name}`);
    const confinement = { mode: "Required", workspaceRoot: `${pod}/workspace` } as const;
    const socket = `${pod}/socket/s`;
    const confined = await startTestExecutor(socket, { command: ["python3"], confinement }, { PATH: path, ...env });
    onTestFinished(async () => void (await confined.end("SIGTERM")));
    const remote = connectExecutor(socket);
    onTestFinished(() => remote.close());
    const { bootId } = await remote.health();

    writeFileSync(`${root}/calls`, "");
    for (const runUid of ["a", "b", "c", "d"]) {
      const id = { runUid, attempt: 1 };
      await remote.execute({ ...id, bootId, workingDir: root, script: `${directory}/script`, args: [], env: {} });
      expect(exitOf(await eventsOf(remote, id))).toMatchObject({ exitCode: 0 });
    }

    expect(shimCalls()).toBe(expectedCalls);
  });

  test("later steps and jobs get the same interpreter and variables without running the shim", async () => {
    expect(await pythonIn(newProject())).toBe(pythonOf("3.1.0"));

    const calls = shimCalls();
    const project = newProject();
    const { python, variables } = await step(project, { GREETING: "hello" });
    expect([python, shimCalls()]).toEqual([pythonOf("3.1.0"), calls]);
    expect(variables).toMatchObject({ GREETING: "hello", PYENV_VERSION: "3.1.0", PYENV_DIR: project });
  });

  test("a .python-version counts as soon as it is written, changed or removed, also in a parent folder", async () => {
    const project = newProject();
    const folder = `${project}/a/b`;
    mkdirSync(folder, { recursive: true });
    symlinkSync(folder, `${directory}/link`);
    expect(await pythonIn(folder)).toBe(pythonOf("3.1.0"));

    writeFileSync(`${project}/.python-version`, "3.2.0\n");
    expect([await pythonIn(folder), await pythonIn(`${directory}/link`)]).toEqual(Array(2).fill(pythonOf("3.2.0")));

    writeFileSync(`${folder}/.python-version`, "3.1.0\n");
    expect(await pythonIn(folder)).toBe(pythonOf("3.1.0"));

    rmSync(`${folder}/.python-version`);
    expect(await pythonIn(folder)).toBe(pythonOf("3.2.0"));
  });

  test("a step's PYENV_VERSION and PATH count", async () => {
    const project = newProject();
    expect(await pythonIn(project, { PYENV_VERSION: "3.2.0" })).toBe(pythonOf("3.2.0"));

    createEnvironment(`${project}/venv`);
    const own = `${project}/venv/bin`;
    expect(await pythonIn(project, { PATH: `${own}:${path}` })).toBe(`${own}/python3`);
    expect(await pythonIn(project, { PATH: `${root}/shims:${own}:${path}`, PYENV_VERSION: "system" })).toBe(
      `${own}/python3`,
    );
  });

  test("a prefix means the newest release, also after another release is installed", async () => {
    const project = newProject();
    writeFileSync(`${project}/.python-version`, "3.3\n");
    for (const version of ["3.3.0", "3.3.1"]) {
      install(version);
      expect(await pythonIn(project)).toBe(pythonOf(version));
    }
  });

  test("another version manager behind the version `system` chooses for each step", async () => {
    const project = newProject();
    const manager = `${project}/manager`;
    mkdirSync(manager);
    writeFileSync(`${manager}/python3`, '#!/bin/sh\nexec "$(cat .tool)" "$@"\n', { mode: 0o755 });
    const env = { PATH: `${root}/shims:${manager}:${path}`, PYENV_VERSION: "system" };
    for (const name of ["old", "new"]) {
      createEnvironment(`${project}/${name}`);
      writeFileSync(`${project}/.tool`, `${project}/${name}/bin/python3`);
      expect(await pythonIn(project, env)).toBe(`${project}/${name}/bin/python3`);
    }
  });

  test("a step starts although the shim hangs and ignores SIGTERM while it is resolved", async () => {
    writeFileSync(`${root}/pyenv.d/exec/hang.bash`, `[ -n "$KRUNTIME_RUN_UID" ] || { trap "" TERM; read; }\n`);
    onTestFinished(() => rmSync(`${root}/pyenv.d/exec/hang.bash`));
    expect(await pythonIn(newProject(), { PYENV_VERSION: "3.1.0" })).toBe(pythonOf("3.1.0"));
  });

  test("if the shim fails, each step gets its message", async () => {
    writeFileSync(`${root}/pyenv.d/exec/broken.bash`, "echo broken >&2; exit 3\n");
    const project = newProject();
    writeFileSync(`${project}/.python-version`, "3.1\n");
    for (let count = 0; count < 3; count++) {
      const events = await execute(project);
      expect([exitOf(events).exitCode, outputOf(events, "stderr").toString()]).toEqual([3, "broken\n"]);
    }

    rmSync(`${root}/pyenv.d/exec/broken.bash`);
  });

  test("the shim runs for each step if a plugin sets variables", async () => {
    writeFileSync(`${root}/pyenv.d/exec/plugin.bash`, 'export FROM_PLUGIN="plugin $GREETING"\n');
    const project = newProject();
    writeFileSync(`${project}/.python-version`, "3.2\n");
    for (const GREETING of ["a", "b", "c"]) {
      expect((await step(project, { GREETING })).variables.FROM_PLUGIN).toBe(`plugin ${GREETING}`);
    }

    rmSync(`${root}/pyenv.d/exec/plugin.bash`);
  });
});
