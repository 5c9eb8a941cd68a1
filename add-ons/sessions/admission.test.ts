import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { SessionSnapshot } from "#api/kinds/session-snapshot.ts";
import { review } from "#test/support/admission.ts";
import type { Lookups } from "#webhook/lookups.ts";
import { lookups } from "#webhook/testing/objects.ts";

const metadata = { name: "a", namespace: "team", uid: "uid", resourceVersion: "1" };
const ref = { driver: "Filesystem", location: { filesystem: { path: "p", volumeClaimName: "store" } } };
const snapshot = { metadata, spec: { runtime: "bash", ref } } as SessionSnapshot;
const runtimeWith = (volumeClaimName?: string) => async () =>
  ({
    metadata,
    spec: { artifactStore: volumeClaimName && { driver: "Filesystem", filesystem: { volumeClaimName } } },
  }) as Runtime;

async function decide(session: object, overrides: Partial<Lookups>): Promise<string> {
  const object = { metadata, spec: { runtime: "bash", mode: { session } } } as Run;
  const found = lookups({
    mayGet: async () => ({ allowed: true }),
    sessionSnapshot: async () => snapshot,
    runtime: runtimeWith("store"),
    ...overrides,
  });
  const request = { operation: "CREATE", kind: "Run", namespace: "team", object } as const;
  const requester = { username: "ann", groups: [] };
  return JSON.stringify(await review({ ...request, requester }, { lookups: found, controller: "controller" }));
}

test.each<[string, Partial<Lookups>, RegExp]>([
  ["is admitted if its creator may get the snapshot", {}, /admitted/],
  [
    "is forbidden otherwise, whether or not the snapshot exists",
    { mayGet: async () => ({ allowed: false, why: "" }), sessionSnapshot: async () => undefined },
    /forbidden.*on sessionsnapshots/,
  ],
  ["is denied if the permission cannot be checked", { mayGet: () => Promise.reject(new Error("away")) }, /undecided/],
  [
    "needs the snapshot in its namespace",
    { sessionSnapshot: async () => undefined },
    /no SessionSnapshot base in namespace team/,
  ],
  ["needs the snapshot's store", { runtime: runtimeWith("other") }, /invalid.*Use Runtime bash/],
])("a session that starts from a snapshot %s", async (_, overrides, verdict) => {
  expect(await decide({ snapshot: "base" }, overrides)).toMatch(verdict);
});

test.each(["pauseOnDrain", "pauseOnTimeout"])("%s requires an artifact store", async (field) => {
  expect(await decide({ [field]: true }, {})).toMatch(/admitted/);
  expect(await decide({ [field]: true }, { runtime: runtimeWith() })).toMatch(
    new RegExp(`${field}.*has no artifactStore`),
  );
});
