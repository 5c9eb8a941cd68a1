import { expect, onTestFinished, test, vi } from "vitest";
import { noAgentReason } from "#api/artifacts/upload-api.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { annotations } from "#api/labels.ts";
import { createClient } from "#kube/client.ts";
import { type ApiRequest, failure, StatusError, type Transport } from "#kube/transport.ts";
import { findReaders } from "#sdk/artifacts/artifact-pods.ts";
import type { ClientContext } from "#sdk/context.ts";
import { uploadRefOf, uploadThroughApi } from "#sdk/source/upload.ts";
import type { Clock } from "#system/ports.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

type Context = Omit<ClientContext, "random">;

const filesystem = { volumeClaimName: "a" };
const runtime = { metadata: { name: "gpu" }, spec: { artifactStore: { driver: "Filesystem", filesystem } } };
const pod = {
  metadata: { name: "reader" },
  spec: { containers: [{ name: "runtimed", args: ["--artifact-claim=a"] }] },
  status: { conditions: [{ type: "Ready", status: "True" }] },
};

/** The temporary Pod starts after the given time, unless its request has expired. */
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
  let requestedUntil = 0;
  async function request({ method, path, body }: ApiRequest): Promise<object> {
    const hasPod = clock.monotonic() >= minutes * 60_000 && clock.now() < requestedUntil;
    if (method === "PATCH") {
      const { metadata } = body as { metadata: { annotations: Record<string, string> } };
      requestedUntil = Date.parse(metadata.annotations[annotations.readUntil] ?? "");
      return runtime;
    }

    if (path.endsWith("/runtimes")) return { metadata: {}, items: [runtime] };
    if (path.endsWith("/pods")) return { metadata: {}, items: hasPod ? [pod] : [] };
    if (!path.endsWith("/upload")) throw new StatusError(failure(403, "Forbidden", "forbidden"));
    if (!hasPod) throw new StatusError(failure(503, noAgentReason, "no Pod"));
    return { nextOffset: 0 };
  }

  return { client: createClient({ request } as unknown as Transport), clock, namespace: "default" };
}

async function download(context: Context): Promise<void> {
  const ref = { driver: "Filesystem", location: { filesystem } } as ArtifactRef;
  const readers = await findReaders(context, context.namespace, ref, {});
  if ("problem" in readers) throw new Error(readers.problem);
}

const upload = (context: Context) => uploadThroughApi(context, "gpu")(uploadRefOf(Buffer.from("code")));

test.each(Object.entries({ download, upload }))("%s waits for a new node, and explains the wait", async (_, send) => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await send(clusterWithNodeAfter(12));
  expect(warn.mock.calls).toEqual([[expect.stringContaining("waiting for a Pod of Runtime gpu")]]);
  await expect(send(clusterWithNodeAfter(20))).rejects.toThrow("kubectl describe pods");
});
