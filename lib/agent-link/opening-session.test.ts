import { expect, onTestFinished, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { followOpening } from "./opening-session.ts";

const ref = { name: "s", namespace: "default" };
const placed = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 };
const claimed = { ...placed, attempt: 1, startTime: "2026-01-01T00:00:00Z" };
const endpoint = { protocol: "HTTPS", url: "https://10.0.0.1:9092" } as const;

test.each<[string, RunStatus[]]>([
  [
    "is Ready",
    [
      { phase: "Scheduled", ...placed },
      { phase: "Running", ...claimed },
      { phase: "Ready", ...claimed, endpoint },
    ],
  ],
  ["has a reason to wait", [{ phase: "Pending", reason: "InsufficientCapacity" }]],
])("follows a new session until it %s", async (_, states) => {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const api = plane.client.of(runs);
  const first = await api.create({ metadata: ref, spec: { runtime: "bash", mode: { session: {} } } });
  const following = followOpening(plane.client, first, new AbortController().signal, () => false);
  for (const status of states) await api.update({ ...(await api.get(ref)), status }, "status");
  expect((await following).status).toMatchObject(states.at(-1) ?? {});
});
