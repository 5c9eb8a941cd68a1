import { expect, onTestFinished, test, vi } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { causes } from "#api/status/causes.ts";
import { createClient } from "#clients/client.ts";
import { failure, StatusError, type Transport } from "#kube/transport.ts";
import { readArtifact } from "#sdk/artifacts/artifacts.ts";
import type { ClientContext } from "#sdk/context.ts";
import { uploadRefOf, uploadThroughApi } from "#sdk/source/upload.ts";
import type { Clock } from "#system/ports.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

type Context = Omit<ClientContext, "random">;

const noAgent = failure(503, "ServiceUnavailable", "see kubectl describe pods", causes({ NoAgent: "gpu" }));

/** The temporary Pod starts after the given time. */
function clusterWithNodeAfter(minutes: number): Context {
  const virtual = new VirtualClock();
  const clock: Clock = {
    now: () => virtual.now(),
    monotonic: () => virtual.monotonic(),
    after(ms, fn) {
      void Promise.resolve(virtual.advance(ms)).then(fn);
      return () => {};
    },
  };
  const hasPod = () => clock.monotonic() >= minutes * 60_000;
  const transport = {
    request: async () => (hasPod() ? { nextOffset: 0 } : Promise.reject(new StatusError(noAgent))),
    exchange: async () => ({
      statusCode: hasPod() ? 200 : 503,
      headers: {},
      body: { text: async () => JSON.stringify(noAgent) },
    }),
  };
  return { client: createClient(transport as unknown as Transport), clock, namespace: "default" };
}

const holder = { kind: "Run", namespace: "default", name: "train" } as const;
const download = (context: Context) => readArtifact(context, { name: "model", holder, ref: {} as ArtifactRef });

const upload = (context: Context) => uploadThroughApi(context, "gpu")(uploadRefOf(Buffer.from("code")));

test.each(Object.entries({ download, upload }))("%s waits for a new node, and explains the wait", async (_, send) => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await send(clusterWithNodeAfter(12));
  expect(warn.mock.calls).toEqual([[expect.stringContaining("waiting for a Pod of Runtime gpu")]]);
  await expect(send(clusterWithNodeAfter(20))).rejects.toThrow("kubectl describe pods");
});
