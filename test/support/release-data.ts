/** Opens the data of a release, using that release itself to store the data. */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { type Cluster, connect } from "#sdk/index.ts";
import { createLogs } from "#sdk/logs/logs.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { currentKindElements, kindElements } from "#test/compatibility/read-surface.ts";
import { breakingChanges } from "#test/compatibility/surface.ts";
import { bashRun, bashRuntime, claim, namespace } from "#test/integration/support/cluster.ts";
import { ServerProcess } from "#test/integration/support/server-process.ts";
import { until } from "#test/integration/support/until.ts";
import { checkOutRelease, type releases } from "#test/support/releases.ts";
import { expectAddOns, storeAddOns } from "#test/support/upgrade-add-ons.ts";
import { expectEnvironments, storeEnvironments } from "#test/support/upgrade-environments.ts";
import { expectInstallation, storeInstallation } from "#test/support/upgrade-installations.ts";
import { expectPastReplicas, storePastReplicas } from "#test/support/upgrade-past-replicas.ts";
import { expectKeptItems, expectReusedRun, storeKeptItems, storeReusedRun } from "#test/support/upgrade-reuse.ts";
import {
  expectFailedJob,
  expectSavedWorkspace,
  storeFailedJob,
  storeSavedWorkspace,
} from "#test/support/upgrade-saved-workspace.ts";
import { expectSchedule, startSchedule } from "#test/support/upgrade-schedule.ts";
import { expectSource, storeSource } from "#test/support/upgrade-source.ts";
import { expectSpecRequests, storeSpecRequests } from "#test/support/upgrade-spec-requests.ts";
import { expectRuns, storeRuns } from "#test/support/upgrade-stored-runs.ts";
import { acrossUpgrade } from "#test/support/upgrade-workflow.ts";

/** Changes that the comparison reports although no stored object is affected. */
const harmless: readonly string[] = [
  // Like a missing observedGeneration, -1 is neither equal to a generation nor greater.
  ...["Batch", "Function", "PersistentWorkspace", "Run", "WorkflowAction", "WorkflowRun"].map(
    (kind) => `${kind} status: default was {"phase":"Pending"}, and is {"phase":"Pending","observedGeneration":-1}`,
  ),
  // The CRD of 14d9c59 has no schema for steps, but only the controller writes them, and always as such a list.
  ...[
    "open was true, and is undefined",
    'type was undefined, and is "array"',
    "maxItems was undefined, and is 128",
  ].map((change) => `WorkflowRun status jobs * steps: ${change}`),
  // The CRD of f7e2687 does not list the fields of steps, but its controller always wrote these two.
  ...["name", "phase"].map((field) => `WorkflowRun status jobs * steps * ${field} is new and required`),
];

type Release = (typeof releases)[number];

const storeProjects = (release: Release, client: Client, cluster: Cluster) =>
  Promise.all([
    release.hasSources && storeSource(cluster),
    release.hasSources && storeEnvironments(cluster),
    release.hasInstallations && storeInstallation(client, cluster),
    release.hasReuse && storeReusedRun(cluster),
    release.hasKeptItems && storeKeptItems(cluster),
    release.hasPastReplicas && storePastReplicas(client, cluster),
  ]);

const expectProjects = (release: Release, client: Client, cluster: Cluster) =>
  Promise.all([
    release.hasSources && expectSource(cluster),
    release.hasSources && expectEnvironments(cluster),
    release.hasInstallations && expectInstallation(client, cluster),
    release.hasReuse && expectReusedRun(cluster),
    release.hasKeptItems && expectKeptItems(cluster),
    release.hasPastReplicas && expectPastReplicas(cluster),
  ]);

/** Registers the tests of one release. */
export function testStoredData(release: Release): void {
  const { commit, hasAddOns, hasSchedule, hasStoredRuns, hasDurableJobs, hasSavedFailedJobs } = release;
  let checkout: string;
  beforeAll(async () => {
    checkout = await checkOutRelease(commit);
  }, 1_200_000);

  test("every field that a stored object can have still exists and accepts the same values", () => {
    const changes = breakingChanges(kindElements(checkout), currentKindElements());
    expect(changes.filter((change) => !harmless.includes(change))).toEqual([]);
  });

  test("a state directory opens with its objects, logs, artifacts and a workflow that continues", async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), "krt-old-"));
    await using cleanup = new AsyncDisposableStack();
    let server = await ServerProcess.start(directory.path, checkout);
    cleanup.defer(() => server.end("stop"));
    const runToEnd = async (...run: Parameters<typeof bashRun>) => {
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
    // The first releases lack this field. After the upgrade, the Runtime saves its workspaces by default.
    const { saveWorkspaces: _, ...spec } = bashRuntime().spec;
    await server.client.of(runtimes).create({ ...bashRuntime(), spec });
    if (hasSchedule) await startSchedule(server.client, namespace);

    const producer = await runToEnd(
      "made",
      "echo said; cd $KRUNTIME_ARTIFACTS_DIR; echo 1 >file; mkdir tree; echo 2 >tree/leaf",
    );
    const metadata = { name: "gated", namespace };
    await server.client.of(workflowRuns).create({ metadata, spec: acrossUpgrade });
    await until(server.client, workflowRuns, metadata, (run) => run.status?.jobs?.gated?.phase === "Suspended", 60_000);
    await storeSpecRequests(server.client, namespace);
    if (hasAddOns) {
      await using cluster = await connect({ kubeconfig: server.kubeconfig });
      await storeAddOns(cluster);
      await storeProjects(release, server.client, cluster);
    }

    const storedRuns = hasStoredRuns ? await storeRuns(server.client) : undefined;
    if (hasDurableJobs) await storeSavedWorkspace(server.client);
    if (hasSavedFailedJobs) await storeFailedJob(server.client);

    await server.end("stop");

    server = await ServerProcess.start(directory.path);
    expect(await server.client.of(runs).get(producer.metadata)).toEqual(producer);
    const artifactInputs = (producer.status?.artifactRefs ?? []).map((ref) => ({ ref, path: ref.name }));
    const taken = await runToEnd("taken", 'echo "got=$(cat file)$(cat tree/leaf)" >>$KRUNTIME_OUTPUTS', {
      artifactInputs,
    });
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
    await using cluster = await connect({ kubeconfig: server.kubeconfig });
    await expectSpecRequests(server.client, namespace);
    if (hasAddOns) await expectAddOns(cluster);
    if (storedRuns) await expectRuns(server.client, cluster, storedRuns);
    if (hasDurableJobs) await expectSavedWorkspace(server.client);

    if (hasSavedFailedJobs) await expectFailedJob(cluster);

    await expectProjects(release, server.client, cluster);
    if (hasSchedule) await expectSchedule(server.client, namespace);
  });
}
