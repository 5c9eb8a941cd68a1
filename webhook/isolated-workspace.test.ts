import { expect, test } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { review } from "#test/support/admission.ts";
import type { Lookups } from "./lookups.ts";
import { controller, lookups } from "./testing/objects.ts";

const denied: Lookups["mayStart"] = async (_user, _namespace, resource) =>
  resource === "runs" ? { allowed: false, why: "" } : { allowed: true };

async function decide(mode: "DedicatedPod" | "RuntimePodLocal", mayStart: Lookups["mayStart"], username = "ann") {
  const object: PersistentWorkspace = { metadata: { name: "w", uid: "w" }, spec: { runtime: "bash", mode } };
  const requester = { username, groups: [] };
  const verdict = await review(
    { operation: "CREATE", kind: "PersistentWorkspace", namespace: "n", object, requester },
    { lookups: lookups({ mayStart }), controller },
  );
  return verdict.kind;
}

test("a workspace with an isolated Pod requires permission to create Runs", async () => {
  expect(await decide("DedicatedPod", async () => ({ allowed: true }))).toBe("admitted");
  expect(await decide("DedicatedPod", denied)).toBe("forbidden");
  expect(await decide("DedicatedPod", () => Promise.reject(new Error("unavailable")))).toBe("undecided");
});

test("the controller's workspaces, and workspaces on shared Pods, need no further permission", async () => {
  expect(await decide("DedicatedPod", denied, controller)).toBe("admitted");
  expect(await decide("RuntimePodLocal", denied)).toBe("admitted");
});
