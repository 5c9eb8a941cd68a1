import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { annotations, labels } from "#api/labels.ts";
import { pods } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { callStoreAgent } from "./store-agents.ts";

test("a connection that breaks before the request is ready fails only that request", async () => {
  const server = createServer((socket) => socket.once("data", () => socket.resetAndDestroy())).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const body = Promise.withResolvers<object>();
  const link = async () => {
    const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    await once(socket, "connect");
    socket.once("close", () => body.resolve({})).write("\n");
    return socket;
  };

  const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
  const spec = { containers: [{ name: "runtimed", args: ["--artifact-claim=a"] }] };
  const pod = { metadata: { name: "a", uid: "1", annotations: currentAgent }, spec, status };
  const client = {
    of: () => ({ list: async () => ({ items: [pod] }), get: async () => undefined }),
  } as unknown as Client;
  const request = {
    namespace: "n",
    runtime: "r",
    path: "/",
    store: "claim a",
    body: body.promise,
    problem: "could not read",
  };
  await expect(callStoreAgent({ client, clock: new VirtualClock(), link }, request)).rejects.toMatchObject({
    code: 503,
    message: expect.stringContaining("could not read: read ECONNRESET"),
  });
});

test("only Pods with the right store and a recent agent are asked", async () => {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const runtime = { namespace: "default", name: "r" };
  const add = (name: string, arg: string, marks = currentAgent) =>
    plane.create(
      pods,
      {
        metadata: { ...runtime, name, labels: { [labels.runtime]: runtime.name }, annotations: marks },
        spec: {
          containers: [{ name: "runtimed", image: "x", args: [arg] }],
        },
      },
      { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
    );
  const link = ({ name }: { readonly name: string }) => Promise.reject(new Error(`asked ${name}`));
  const request = { namespace: "default", runtime: "r", path: "/", store: "bucket b", body: {}, problem: "no luck" };
  const send = () => callStoreAgent({ client: plane.client, clock: new VirtualClock(), link }, request);
  await add("no-store", "agent");
  await add("other-store", '--artifact-bucket={"bucket":"b","prefix":"old"}');
  await add("invalid", '--artifact-bucket={"bucket":"b","prefix":1}');
  await add("old-release", '--artifact-bucket={"bucket":"b"}', { [annotations.agentVersion]: "9" });
  await expect(send()).rejects.toThrow('no Pod of Runtime "r" has the store');
  await add("right", '--artifact-bucket={"bucket":"b"}');
  await expect(send()).rejects.toThrow("asked right");
});
