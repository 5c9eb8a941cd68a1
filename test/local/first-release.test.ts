/** Checks compatibility with what the first release accepted and stored, using that release itself as the reference. */
import { mkdtempDisposable, readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { systemClock as clock, systemRandom as random } from "#kube/system.ts";
import { createLogs } from "#sdk/logs/logs.ts";
import { bashRun, bashRuntime, claim, namespace } from "#test/integration/support/cluster.ts";
import { ServerProcess } from "#test/integration/support/server-process.ts";
import { until } from "#test/integration/support/until.ts";
import { firstRelease, hasFirstRelease } from "#test/support/first-release.ts";
import { acrossUpgrade } from "#test/support/upgrade-workflow.ts";
import { narrowings } from "./support/narrowings.ts";

describe.runIf(hasFirstRelease)("compatibility with the first release", () => {
  let first: string;
  beforeAll(async () => {
    first = await firstRelease();
  }, 600_000);
  const both = (path: string) =>
    Promise.all([first, "."].map(async (root) => parse(await readFile(join(root, path), "utf8"))));

  test("every field of every kind still exists and accepts the same values", async () => {
    const folder = "charts/kruntimes/generated/crds";
    const files = await readdir(join(first, folder));
    expect(files).toContain("kruntimes.io_runs.yaml");
    for (const file of files) {
      const [then, now] = (await both(join(folder, file))).map((crd) => crd.spec.versions[0].schema.openAPIV3Schema);
      expect.soft(narrowings(then, now, file)).toEqual([]);
    }
  });

  test.each(["kruntimes", "kruntimes-runtimes"])("every value of the %s chart is still accepted", async (chart) => {
    const [then, now] = await both(`charts/${chart}/values.schema.json`);
    expect(narrowings(then, now, chart)).toEqual([]);
  });

  test("a state directory opens with its objects, logs, artifacts and a workflow that continues", async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), "krt-first-"));
    await using cleanup = new AsyncDisposableStack();
    let server = await ServerProcess.start(directory.path, first);
    cleanup.defer(() => server.end("stop"));
    const ran = async (...run: Parameters<typeof bashRun>) => {
      const { metadata } = await server.client.of(runs).create(bashRun(...run));
      return until(
        server.client,
        runs,
        { ...metadata, namespace },
        ({ status }) => status?.completionTime !== undefined,
        60_000,
      );
    };
    await server.client.of(persistentVolumeClaims).create(claim);
    await server.client.of(runtimes).create(bashRuntime());
    const made = await ran(
      "made",
      "echo said; cd $KRUNTIME_ARTIFACTS_DIR; echo 1 >file; mkdir tree; echo 2 >tree/leaf",
    );
    const metadata = { name: "gated", namespace };
    await server.client.of(workflowRuns).create({ metadata, spec: acrossUpgrade });
    await until(server.client, workflowRuns, metadata, (run) => run.status?.jobs?.gated?.phase === "Suspended", 60_000);
    await server.end("stop");

    server = await ServerProcess.start(directory.path);
    expect(await server.client.of(runs).get(made.metadata)).toEqual(made);
    const artifactInputs = (made.status?.artifactRefs ?? []).map((ref) => ({ ref, path: ref.name }));
    const taken = await ran("taken", 'echo "got=$(cat file)$(cat tree/leaf)" >>$KRUNTIME_OUTPUTS', { artifactInputs });
    expect(taken.status).toMatchObject({ phase: "Succeeded", outputs: { got: "12" } });
    const log = await createLogs({ transport: server.transport, clock, random }).getLogs(namespace, "made").stream();
    expect(await Array.fromAsync(log)).toMatchObject([{ message: "said" }]);
    await server.client
      .of(workflowActions)
      .create({ metadata, spec: { workflowRef: { name: "gated" }, action: "Resume" } });
    const { status } = await until(
      server.client,
      workflowRuns,
      metadata,
      (run) => !!run.status?.completionTime,
      60_000,
    );
    expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");
  });
});
