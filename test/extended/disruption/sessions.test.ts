/** Sessions under load and faults. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import type { MessageSocket, Transport } from "#kube/transport.ts";
import { openSession } from "#sdk/sessions/open.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { crash } from "#test/cluster/inside.ts";
import { crashControlPlane } from "#test/cluster/leader.ts";
import { bashRuntime, clientAs, installPlatform, readyRuntime, release } from "#test/cluster/platform.ts";
import { adminClient, kubectl, type TestNamespace, testNamespace } from "#test/cluster/support.ts";
import { inSessions, onRuns, tokenWith } from "#test/cluster/users.ts";
import { ownCluster } from "#test/cluster/volumes.ts";

let own: TestNamespace;
let namespace: string;
beforeAll(async () => {
  await installPlatform();
  own = await testNamespace("session-faults");
  namespace = own.name;
  await readyRuntime(adminClient(), bashRuntime(namespace, { capacity: { resources: { runs: 256 } } }));
});
afterAll(() => own[Symbol.asyncDispose]());

test("200 open sessions do not use up API server capacity that other users need", async () => {
  await tokenWith(namespace, "ann", [inSessions, onRuns("create", "get", "list", "watch", "patch")]);
  await tokenWith(namespace, "ben", [onRuns("list")]);
  const context = { client: clientAs({ user: "ann" }), namespace, clock, random };
  const sessions = await Promise.all(Array.from({ length: 200 }, () => openSession({ runtime: "bash" }, context)));
  expect((await clientAs({ user: "ben" }).of(runs).list({ namespace })).items).toHaveLength(200);
  const exempt = `apiserver_flowcontrol_current_executing_requests{flow_schema="${release}-sessions",priority_level="exempt"}`;
  const metrics = (await kubectl(["get", "--raw", "/metrics"])).split("\n");
  if (ownCluster) expect(metrics.find((line) => line.startsWith(exempt))).toBe(`${exempt} 200`);

  await Promise.all(sessions.map((session) => session.close()));
});

test("1,000 operations each run once and complete despite cut connections and agent and API server restarts", async () => {
  const { transport } = adminClient();
  const sockets: MessageSocket[] = [];
  const cuttable: Transport = {
    request: (request) => transport.request(request),
    stream: (request) => transport.stream(request),
    close: () => transport.close(),
    async openSocket(request) {
      const socket = (await transport.openSocket?.(request)) ?? expect.unreachable();
      sockets.push(socket);
      return socket;
    },
  };
  await using session = await openSession(
    { runtime: "bash", parallelism: 4 },
    { client: createClient(cuttable), namespace, clock, random },
  );
  const pod = { namespace, name: (await session.run.get()).status?.assignedPod ?? "" };
  const numbers = Array.from({ length: 1000 }, (_, n) => n);
  const left = numbers.values();
  const work = async () => {
    for (const n of left) {
      if (n % 50 === 25) sockets.at(-1)?.close();
      if (n === 100) await crash(pod, "runtimed");
      if (n === 700 && ownCluster) await crashControlPlane("apiserver");

      expect((await session.exec(`echo ${n} >> log; echo ${n}; seq 0 999`)).stdout).toBe(
        `${n}\n${numbers.join("\n")}\n`,
      );
    }
  };

  // Wait for all of them, so that a failure does not leave the API server down.
  expect(
    (await Promise.allSettled(Array.from({ length: 6 }, work))).filter(({ status }) => status === "rejected"),
  ).toEqual([]);
  const log = (await session.readFile("log")).toString().trim().split("\n").map(Number);
  expect(log.sort((a, b) => a - b)).toEqual(numbers);
  expect(sockets.length).toBeGreaterThan(15);
}, 400_000);
