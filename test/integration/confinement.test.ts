/** Confinement on a local cluster. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { findCondition, isTrue } from "#api/status/conditions.ts";
import { readBytes, writeText } from "#cli/mcp/files.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import { type Cluster, connect } from "#sdk/index.ts";
import { packFolder } from "#sdk/source/pack-folder.ts";
import { folderOf } from "../support/folders.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";
import { startPackageIndex } from "./support/package-index.ts";

describe.runIf(landlockAbi >= landlockAbis.files)("with confinement", () => {
  const cleanup = new AsyncDisposableStack();
  let server: TestCluster;
  let cluster: Cluster;
  /** A file of a session on the same Pod. */
  let secret: string;
  /** Succeeds only if that file exists and cannot be read. */
  let isDenied: string;

  beforeAll(async () => {
    server = cleanup.adopt(await TestCluster.start(), (started) => started.stop());
    await server.create(persistentVolumeClaims, claim);
    await server.create(runtimes, bashRuntime({ confinement: "Disabled" }));
    await server.ready("bash", 1);
    cluster = cleanup.use(await connect({ kubeconfig: server.cluster.kubeconfig }));
    await server.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { confinement: "Required" } });
    await server.until(runtimes, "bash", ({ status }) => findCondition(status?.conditions, "Confined") !== undefined);
    // The old Pod is still ready. The tests fail if the session does not wait for the new Pod.
    const session = await cluster.openSession({ runtime: "bash" });
    secret = (await session.exec("echo secret > file; realpath file")).stdout.trim();
    isDenied = `test -f ${secret} && ! cat ${secret}`;
  }, 120_000);
  afterAll(() => cleanup.disposeAsync());

  test("the Runtime and krt doctor report what is in force", async () => {
    await server.until(runtimes, "bash", ({ status }) => isTrue(status?.conditions, "Confined"));
    const { out } = await krtInProcess(server.cluster.kubeconfig, ["doctor"]);
    expect(out).toContain(`confinement: default/bash: Landlock ABI ${landlockAbi} protects`);
  });

  test("krt doctor reports a Runtime that is not confined", async () => {
    await server.create(runtimes, bashRuntime({ confinement: "Disabled", replicas: 0 }, "open"));
    const { out } = await krtInProcess(server.cluster.kubeconfig, ["doctor"]);
    expect(out).toContain("confinement: default/open: confinement is disabled");
  });

  test("a Runtime is confined by default, and its Runs can use /tmp although the state directory is there", async () => {
    await server.create(runtimes, bashRuntime({}, "plain"));
    const script = 'rm "$(mktemp --tmpdir=/tmp)" && ! mkdir ../other';
    await server.create(runs, bashRun("plain", script, { runtime: "plain" }));
    expect((await server.finished("plain")).status?.phase).toBe("Succeeded");
  });

  test("a task can create Chromium's socket in its TMPDIR, and can replace that directory", async () => {
    const bind = "import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])";
    const script = `set -e; rm -r "$TMPDIR"; profile=$TMPDIR/.org.chromium.Chromium.abcdef; mkdir -p "$profile"
      python3 -c '${bind}' "$profile/SingletonSocket"`;
    await server.create(runs, bashRun("socket", script));
    expect((await server.finished("socket")).status).toMatchObject({ phase: "Succeeded" });
  });

  test("a task is confined, unless it has an isolated Pod", async () => {
    await server.create(runs, bashRun("shared", `${isDenied} && ! mkdir ../other`));
    await server.create(runs, bashRun("dedicated", "mkdir ../other", { isolation: "Pod" }));
    for (const name of ["shared", "dedicated"]) expect((await server.finished(name)).status?.phase).toBe("Succeeded");
  });

  test("the steps of a job are confined, and share files, variables and processes", async () => {
    const steps = [
      { run: `touch file ~/file; sleep 600 & echo "SERVER=$!" >> "$KRUNTIME_ENV"` },
      { run: `rm file ~/file && kill "$SERVER" && ${isDenied}` },
    ];
    await server.create(workflowRuns, workflowRun("job", { only: { "runs-on": "bash", steps } }));
    expect((await server.workflowFinished("job")).status?.phase).toBe("Succeeded");
  });

  test("a session cannot read another session's file, even through the file operations", async () => {
    await using session = await cluster.openSession({ runtime: "bash" });
    expect((await session.exec(`${isDenied} && ln -s ${secret} link`)).exitCode).toBe(0);
    for (const path of [secret, "link"]) await expect(session.readFile(path)).rejects.toThrow();
  });

  test("the file tools of krt mcp are confined like the commands of their session", async () => {
    await using session = await cluster.openSession({ runtime: "bash" });
    await expect(readBytes(session, secret, 0, 100)).rejects.toThrow("Permission denied");
    await expect(writeText(session, secret, "changed", false)).rejects.toThrow("Permission denied");
  });

  test("functions, Batches and their installers are confined, and can use their dependencies", async () => {
    const index = cleanup.adopt(await startPackageIndex(), ({ close }) => close());
    const folder = await folderOf({
      "package.json": JSON.stringify({ dependencies: { greeting: "1" }, scripts: { postinstall: isDenied } }),
      "app.mjs": `import { execSync } from "node:child_process"; import { version } from "greeting";
        export const handle = (_) => execSync(${JSON.stringify(isDenied)}) + version;`,
    });
    const source = { archive: Buffer.from((await packFolder(folder)).archive).toString("base64") };
    const work = { runtime: "bash", source, env: index.env };
    const handler = "app.handle";
    expect(await Array.fromAsync(cluster.map(1, { ...work, handler }))).toMatchObject([{ value: "1.0.0" }]);
    const mode = { function: { handler, installDependencies: true } };
    await server.create(runs, { metadata: { name: "function", namespace }, spec: { ...work, mode } });
    await server.until(runs, "function", ({ status }) => status?.phase === "Ready");
    expect(await cluster.callFunction("function")).toBe("1.0.0");
  });
});
