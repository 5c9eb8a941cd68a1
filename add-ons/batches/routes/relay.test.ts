import { expect, onTestFinished, test, vi } from "vitest";
import { annotations, labels } from "#api/labels.ts";
import { batches, runtimes } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { isNoAgent } from "#sdk/logs/await-agent.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { bashRuntime, claim, namespace } from "#test/integration/support/cluster.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { relayResults } from "./relay.ts";

test("without Pods, results are read through another Runtime with the same store, or else a temporary Pod", async () => {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const addPod = (runtime: string, claimName: string) =>
    plane.create(
      pods,
      {
        metadata: { namespace, name: runtime, labels: { [labels.runtime]: runtime }, annotations: currentAgent },
        spec: { containers: [{ name: "runtimed", image: "x", args: [`--artifact-claim=${claimName}`] }] },
      },
      { phase: "Running", conditions: [{ type: "Ready", status: "True", lastTransitionTime: "2000-01-01T00:00:00Z" }] },
    );
  const ledger = { pending: "", failed: "", segments: "0", chunks: [], nextChunk: 2 };
  const metadata = { namespace, name: "job" };
  await plane.client.of(runtimes).create(bashRuntime());
  const spec = { runtime: "bash", args: ["true"], completions: 1 };
  await plane.create(batches, { metadata, spec }, { phase: "Running", ledger });
  const link = vi.fn(() => Promise.reject(new Error("the node is lost")));
  const read = () => relayResults({ client: plane.client, clock: new VirtualClock(), link }, metadata, {});

  await addPod("elsewhere", "another-claim");
  await expect(read()).rejects.toSatisfy(isNoAgent);
  const runtime = await plane.client.of(runtimes).get({ namespace, name: "bash" });
  expect(runtime.metadata.annotations).toHaveProperty([annotations.readUntil]);

  await addPod("python", claim.metadata.name);
  await plane.client
    .of(runtimes)
    .patch(runtime.metadata, { metadata: { annotations: { [annotations.readUntil]: null } } });
  await expect(read(), "the other Runtime's agent does not respond").rejects.toSatisfy(isNoAgent);
  expect(link.mock.calls).toMatchObject([[{ name: "python" }]]);
  const { metadata: patched } = await plane.client.of(runtimes).get(runtime.metadata);
  expect(patched.annotations).toHaveProperty([annotations.readUntil]);
});
