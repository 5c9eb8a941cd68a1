import { createServer } from "node:http";
import { duplexPair, Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import type { AgentLink } from "#agent-link/port.ts";
import { annotations, labels } from "#api/labels.ts";
import { runs, runtimes } from "#api/resources.ts";
import { readAll } from "#files/bytes.ts";
import { pods } from "#kube/builtin.ts";
import { artifactRoute } from "#runtime/agent/artifacts/artifact-route.ts";
import { isNoAgent } from "#sdk/logs/await-agent.ts";
import { createMemoryStore, memoryVolume } from "#stores/testing/memory-store.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { bashRun, bashRuntime, namespace } from "#test/integration/support/cluster.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { openArtifact } from "./relay.ts";

/** Creates a Run with an artifact on the claim `b`. @param owner the namespace that has stored the data */
async function setUp(owner = namespace) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const { client } = plane;
  const clock = new VirtualClock();
  const now = () => clock.now();
  const volumes = { a: memoryVolume({ now }), b: memoryVolume({ now }) };
  const storeOn = (claim: "a" | "b", ownedBy: string) =>
    createMemoryStore(
      { owner: { clusterUid: "cluster", namespace: ownedBy }, random: seededRandom(1), now, volumeClaimName: claim },
      volumes[claim],
    );

  const run = await client.of(runs).create(bashRun("build", "true"));
  const target = { runUid: run.metadata.uid, name: "file" };
  const stored = await storeOn("b", owner).put(target, Readable.from([Buffer.from("data")]), { maxBytes: 10 });
  const ref = { name: "file", driver: "Filesystem", type: "File", ...stored } as const;
  await client.of(runs).update({ ...run, status: { phase: "Pending", artifactRefs: [ref] } }, "status");

  const claims = new Map<string, "a" | "b">();
  const asked: string[] = [];
  const link: AgentLink = async ({ name }) => {
    asked.push(name);
    const store = storeOn(claims.get(name) ?? expect.unreachable(), namespace);
    const [connection, other] = duplexPair();
    createServer(artifactRoute({ client, clock, logger: silentLogger, store, namespace })).emit("connection", other);
    return connection;
  };

  return {
    asked,
    addRuntime(name: string, volumeClaimName: "a" | "b", readyReplicas: number) {
      const runtime = bashRuntime({ artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName } } }, name);
      return plane.create(runtimes, runtime, { readyReplicas, desiredReplicas: readyReplicas });
    },
    addPod(name: string, runtime: string, claim: "a" | "b", marks = currentAgent) {
      claims.set(name, claim);
      const metadata = { namespace, name, labels: { [labels.runtime]: runtime }, annotations: marks };
      const spec = { containers: [{ name: "runtimed", image: "x", args: [`--artifact-claim=${claim}`] }] };
      return plane.create(pods, { metadata, spec }, { conditions: [{ type: "Ready", status: "True" }] });
    },
    async download() {
      const request = { resource: "runs", namespace, name: "build", artifact: "file", headers: {} } as const;
      const { body } = await openArtifact(
        { client, clock, link },
        { ...request, signal: new AbortController().signal },
      );
      return (await readAll(body)).toString();
    },
    /** Returns the Runtimes for which a temporary Pod is requested. */
    async requested() {
      const { items } = await client.of(runtimes).list({ namespace });
      return items.flatMap(({ metadata }) => (metadata.annotations?.[annotations.readUntil] ? [metadata.name] : []));
    },
  };
}

test("the agent of another store reports the location, and only the right store gets a temporary Pod", async () => {
  const { addRuntime, addPod, download, requested } = await setUp();
  await addRuntime("busy", "a", 1);
  await addPod("busy-1", "busy", "a");
  await expect(download()).rejects.toMatchObject({ code: 409, message: expect.stringContaining("(Filesystem b)") });

  await addRuntime("idle", "b", 0);
  await expect(download()).rejects.toSatisfy(isNoAgent);
  expect(await requested()).toEqual(["idle"]);

  await addPod("reader", "idle", "b");
  expect(await download()).toBe("data");
});

test("a store whose Pod does not start does not block the downloads from another store", async () => {
  const { addRuntime, addPod, download } = await setUp();
  await addRuntime("broken", "a", 0);
  await addRuntime("idle", "b", 0);
  await addPod("reader", "idle", "b");
  expect(await download()).toBe("data");
});

test("a pool with only agents of 0.6.0, or with its previous store, gets a temporary Pod", async () => {
  const { addRuntime, addPod, download, requested, asked } = await setUp();
  await addRuntime("bash", "b", 2);
  await addPod("old-release", "bash", "b", { [annotations.agentVersion]: "10" });
  await addPod("old-store", "bash", "a");
  await expect(download()).rejects.toSatisfy(isNoAgent);
  expect([asked, await requested()]).toEqual([[], ["bash"]]);
});

test("data that another namespace owns is not served, although a status refers to it", async () => {
  const { addRuntime, addPod, download } = await setUp("elsewhere");
  await addRuntime("bash", "b", 1);
  await addPod("bash-1", "bash", "b");
  await expect(download()).rejects.toMatchObject({ code: 403, message: expect.stringContaining("namespace") });
});
