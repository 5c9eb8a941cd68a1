import { createServer } from "node:http";
import { Duplex, PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { replicaPageName } from "#api/functions/past-replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import { annotations, labels } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { bashRuntime, namespace } from "#test/integration/support/cluster.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { replicaPages } from "./replica-pages.ts";

const owner = { metadata: { namespace, uid: "f" }, spec: { template: { spec: { runtime: "bash" } } } };
const page = '[{"name":"api-1"}]';

/** @param response the response of the only agent, whose Pod has long been ready */
async function arrange(response?: readonly [code: number, body: string]) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.client.of(runtimes).create(bashRuntime());
  if (response !== undefined) {
    const metadata = { namespace, name: "agent", labels: { [labels.runtime]: "bash" } };
    const conditions = [{ type: "Ready", status: "True" as const, lastTransitionTime: "1960-01-01T00:00:00Z" }];
    await plane.create(pods, { metadata, spec: { containers: [{ name: "runtimed", image: "x" }] } }, { conditions });
  }

  const agent = createServer((_, reply) => reply.writeHead(response?.[0] ?? 500).end(response?.[1]));
  async function link() {
    const [up, down] = [new PassThrough(), new PassThrough()];
    agent.emit(
      "connection",
      Duplex.from({ readable: up, writable: down }).on("error", () => {}),
    );
    return Duplex.from({ readable: down, writable: up }).on("error", () => {});
  }

  const readPage = replicaPages({ client: plane.client, clock: new VirtualClock(), link });

  return {
    client: plane.client,
    read: () => readPage(owner as FunctionResource, replicaPageName("f", page), new AbortController().signal),
    async isPodRequested() {
      const { metadata } = await plane.client.of(runtimes).get({ namespace, name: "bash" });
      return metadata.annotations?.[annotations.readUntil] !== undefined;
    },
  };
}

test("an agent's page is accepted only if it matches the hash in its name", async () => {
  expect(await (await arrange([200, page])).read()).toEqual([{ name: "api-1" }]);

  const { read, isPodRequested } = await arrange([200, '[{"name":"api-2"}]']);
  await expect(read()).rejects.toMatchObject({
    name: "LogUnavailableError",
    message: expect.stringMatching(/different/),
  });
  expect(await isPodRequested()).toBe(false);
});

test("without an agent, clients wait for a temporary Pod", async () => {
  const { read, isPodRequested } = await arrange();
  await expect(read()).rejects.toMatchObject({ runtime: "bash" });
  expect(await isPodRequested()).toBe(true);
});

test("without Pods and without a store, there is nothing to wait for", async () => {
  const { client, read } = await arrange();
  await client.of(runtimes).patch({ namespace, name: "bash" }, { spec: { artifactStore: null } });
  expect(await read()).toBeUndefined();
});
