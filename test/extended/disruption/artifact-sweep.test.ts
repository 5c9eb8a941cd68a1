/** Artifacts on Kubernetes, with sweeps every few seconds instead of every hour. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs, workflowRuns } from "#api/resources.ts";
import { leases } from "#kube/builtin.ts";
import { sweepLease } from "#runtime/agent/storage/sweeper.ts";
import { defaultRuntime, namespaceWithStore } from "#test/cluster/defaults.ts";
import { besideAgent, type PodRef } from "#test/cluster/inside.ts";
import { bashRun, finished, installPlatform, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, until, untilDeleted } from "#test/cluster/support.ts";
import { parseTime } from "#util/time.ts";

beforeAll(() => installPlatform({ controller: { artifactSweepInterval: "4s" } }));
afterAll(() => installPlatform());

/** Returns the UIDs of the Runs that have data in the store. */
async function stored(pod: PodRef): Promise<string[]> {
  const { stdout, stderr } = await besideAgent(pod, 'console.log(fs.readdirSync("/artifacts/runs").join(" "))');
  expect(stderr).toBe("");
  return stdout.trim().split(" ").filter(Boolean).sort();
}

test("sweeps keep the data of Runs, WorkflowRuns and waiting consumers, and delete everything else", async () => {
  const client = adminClient();
  await using namespace = await namespaceWithStore("sweep");
  const ref = (name: string) => ({ name, namespace: namespace.name });
  const [pod] = await readyRuntime(client, await defaultRuntime(namespace.name, { replicas: 2 }));
  const on = { namespace: namespace.name, name: pod?.metadata.name ?? "" };
  /** Waits for a complete sweep to start and finish, by waiting until the turn after the next is taken. */
  const sweeps = async () => {
    for (let n = 0; n < 2; n++) {
      const startedAt = Date.now();
      const renewed = await until(
        client,
        leases,
        ref(sweepLease("bash")),
        ({ spec }) => (parseTime(spec?.renewTime ?? undefined) ?? 0) > startedAt,
      );
      expect(renewed.spec?.leaseDurationSeconds).toBe(4);
    }
  };

  const script = 'echo data >"$KRUNTIME_ARTIFACTS_DIR/file"';
  const plain = await client.of(runs).create(bashRun(namespace.name, "plain", script));
  const { uid: plainUid = "" } = (await finished(client, plain)).metadata;
  const jobs = {
    make: { "runs-on": "bash", steps: [{ name: "make", run: script }] },
    take: {
      "runs-on": "bash",
      needs: ["make"],
      steps: [
        {
          name: "take",
          run: `test "$(cat in)" = data; ${script}`,
          artifacts: [{ from: "jobs.make.artifacts.file", path: "in" }],
        },
      ],
    },
  };
  const created = await client.of(workflowRuns).create({ metadata: ref("flow"), spec: { jobs } });
  const { status } = await until(
    client,
    workflowRuns,
    created.metadata,
    (one) => one.status?.completionTime !== undefined,
  );
  expect(status?.phase, JSON.stringify(status?.jobs)).toBe("Succeeded");
  const artifact = status?.jobs?.make?.artifacts?.file;
  if (artifact === undefined) throw new Error("the job has made nothing");

  const uidOf = async (job: string) =>
    (await client.of(runs).get(ref(status?.jobs?.[job]?.steps?.[0]?.runName ?? ""))).metadata.uid;
  const makeUid = await uidOf("make");
  const takeUid = await uidOf("take");
  // This Run never finds capacity, so it stays unfinished and may still read its input.
  await client.of(runs).create(
    bashRun(namespace.name, "waits", "cat in", {
      artifactInputs: [{ ref: artifact, path: "in" }],
      resources: { requests: { runs: 99 } },
    }),
  );
  await sweeps();
  expect(await stored(on)).toEqual([plainUid, makeUid, takeUid].sort());

  await client.of(runs).delete(ref("plain"));
  await expect.poll(() => stored(on), { timeout: 60_000, interval: 500 }).toEqual([makeUid, takeUid].sort());
  await client.of(workflowRuns).delete(ref("flow"));
  await untilDeleted(client, workflowRuns, ref("flow"));
  await expect.poll(() => stored(on), { timeout: 60_000, interval: 500 }).toEqual([makeUid]);
  await sweeps();
  expect(await stored(on)).toEqual([makeUid]);
  await client.of(runs).delete(ref("waits"));
  await expect.poll(() => stored(on), { timeout: 60_000, interval: 500 }).toEqual([]);
});
