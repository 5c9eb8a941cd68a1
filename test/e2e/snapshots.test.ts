/** Tests pausing and snapshots on a real cluster, with the admission policies and a user's permissions. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { sessionClient } from "#sdk/sessions/client.ts";
import { sessionRun } from "#sdk/sessions/open.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { bashRuntime, clientWithToken, installPlatform, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, apply, testNamespace, until, untilDeleted } from "#test/cluster/support.ts";
import { onRuns, tokenWith } from "#test/cluster/users.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";

const ending = new AsyncDisposableStack();
let namespace: string;
beforeAll(async () => {
  await installPlatform();
  const createdNamespace = await testNamespace("snapshots");
  namespace = createdNamespace.name;
  ending.use(createdNamespace);
  await apply([claimOf(namespace, "artifacts", ending.use(await volumeFor(namespace, "artifacts")))]);
  const artifactStore = { driver: "Filesystem" as const, filesystem: { volumeClaimName: "artifacts" } };
  await readyRuntime(adminClient(), bashRuntime(namespace, { artifactStore }));
});
afterAll(() => ending.disposeAsync());

const sessions = () =>
  sessionClient(apiServerSessions({ client: adminClient(), namespace, clock: systemClock, random: systemRandom }));

test("a session with pauseOnDrain outlives its Pod, and resumes on another Pod with its files", async () => {
  const client = adminClient();
  await using session = await sessions().openSession({ runtime: "bash", pauseOnDrain: true });
  await session.writeFile("notes", "precious");
  const pod = { name: (await session.run.get()).status?.assignedPod ?? "", namespace };
  await client.of(pods).delete(pod);
  await until(client, runs, { name: session.name, namespace }, ({ status }) => status?.phase === "Paused");
  await untilDeleted(client, pods, pod);

  await using resumed = await sessions().resumeSession(session.name);
  expect((await resumed.exec("cat notes")).stdout).toBe("precious");
});

test("a user needs permission to get a snapshot to start a session from it", async () => {
  await using session = await sessions().openSession({ runtime: "bash" });
  const { name } = await session.snapshot();
  const run = sessionRun({ runtime: "bash", snapshot: name });
  const start = async (user: string, rules: readonly object[]) =>
    clientWithToken(await tokenWith(namespace, user, [onRuns("create"), ...rules]))
      .of(runs)
      .create({ ...run, metadata: { ...run.metadata, namespace } }, { dryRun: "All" });
  await expect(start("stranger", [])).rejects.toMatchObject({ code: 403 });
  await start("reader", [{ apiGroups: ["kruntimes.io"], resources: ["sessionsnapshots"], verbs: ["get"] }]);
});
