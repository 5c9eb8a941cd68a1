import { afterEach, beforeEach, expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { cancelRun, createRun, requireRuntime } from "./runs.ts";

const namespace = "default";
let plane: ControlPlane;
beforeEach(async () => {
  plane = new ControlPlane();
  await plane.create(runtimes, {
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
});
afterEach(() => plane.stop());

const context = () => ({ client: plane.client, namespace });
const run = (runtime: string): Run => ({
  metadata: { uid: "uid", name: "a", namespace: "elsewhere" },
  spec: { runtime, source: { inline: "true" } },
});

test("creates a Run in the caller's namespace, and only if the Runtime exists", async () => {
  expect((await createRun(run("bash"), context())).metadata.namespace).toBe(namespace);
  await expect(createRun(run("absent"), context())).rejects.toMatchObject({ code: 404 });
  expect((await plane.client.of(runs).list({ namespace })).items).toHaveLength(1);
});

test("a user who cannot read Runtimes can still use them", async () => {
  const forbidden = new StatusError(failure(403, "Forbidden", "may not"));
  const transport = { ...memoryTransport(plane.api, plane.clock), request: () => Promise.reject(forbidden) };
  await expect(requireRuntime("bash", { client: createClient(transport), namespace })).resolves.toBeUndefined();
});

test("cancels a Run once with the reason, and leaves a finished Run unchanged", async () => {
  await createRun(run("bash"), context());
  const cancelledRun = await cancelRun("a", "enough", context());
  expect(cancelledRun.spec.termination).toEqual({ mode: "Immediate", message: "enough" });
  await createRun({ ...run("bash"), metadata: { uid: "uid", name: "b", namespace } }, context());
  const b = await plane.client.of(runs).get({ name: "b", namespace });
  const completionTime = new Date(plane.clock.now()).toISOString();
  await plane.client.of(runs).update({ ...b, status: { phase: "Failed", completionTime } }, "status");
  expect((await cancelRun("b", undefined, context())).spec.termination).toBeUndefined();
});
