import { expect, test } from "vitest";
import type { PersistentWorkspaceSpec } from "#api/kinds/persistent-workspace.ts";
import { review } from "#test/support/admission.ts";
import type { Lookups } from "./lookups.ts";
import { childMeta, controller, lookups, owner, workspace } from "./testing/objects.ts";

const archive = `save.1@sha256:${"0".repeat(64)}`;
const restoreFrom = { name: "old", archive };
const save = { reason: "Rollout", request: "save", time: "2026-01-01T00:00:00Z", archive } as const;
const old = { ...workspace({ name: "old", namespace: "n" }), status: { phase: "Lost", save } as const };
const moving = {
  ...owner,
  status: { phase: "Running", jobs: { build: { phase: "Running", savedFiles: archive } } } as const,
};
const defaults: Partial<Lookups> = {
  workspace: async () => old,
  workflowRunWithJobs: async () => moving,
  mayUse: async ({ username }, _, name) =>
    username === "ann" && name === "old" ? { allowed: true } : { allowed: false, why: "" },
};
const request = (username: string) =>
  ({ kind: "PersistentWorkspace", namespace: "n", requester: { username } }) as const;
const otherArchive = { restoreFrom: { name: "old", archive: `other-${archive}` } };

test.each<[string, string, string, Partial<PersistentWorkspaceSpec>, Partial<Lookups>]>([
  ["by a user who may use the original", "admitted", "ann", {}, {}],
  ["by another user", "forbidden", "bob", {}, {}],
  ["of another archive", "invalid", "ann", otherArchive, {}],
  ["on another Runtime", "invalid", "ann", { runtime: "python" }, {}],
  ["of a deleted workspace", "invalid", "ann", {}, { workspace: async () => undefined }],
  [
    "whose permission cannot be checked",
    "undecided",
    "ann",
    {},
    { mayUse: () => Promise.reject(new Error("timed out")) },
  ],
  ["of a job's files by the controller", "admitted", controller, {}, {}],
  ["of other files by the controller", "forbidden", controller, otherArchive, {}],
  ["for a deleted WorkflowRun", "forbidden", controller, {}, { workflowRunWithJobs: async () => undefined }],
])("a restore %s is %s", async (_, kind, username, spec, overrides) => {
  const object = { ...workspace(childMeta("new")), spec: { runtime: "bash", restoreFrom, ...spec } };
  const deps = { controller, lookups: lookups({ ...defaults, ...overrides }) };
  expect(await review({ ...request(username), operation: "CREATE", object }, deps)).toMatchObject({ kind });
});

test.each([
  ["ann", { save: true }, "admitted"],
  [controller, { save: true }, "admitted"],
  ["bob", { save: true }, "forbidden"],
  ["bob", { ttlSecondsAfterUnused: 5 }, "admitted"],
])("an update by %s with %j is %s", async (username, change, kind) => {
  const object = { ...old, spec: { ...old.spec, ...change } };
  const deps = { controller, lookups: lookups(defaults) };
  expect(await review({ ...request(username), operation: "UPDATE", object, oldObject: old }, deps)).toMatchObject({
    kind,
  });
});
