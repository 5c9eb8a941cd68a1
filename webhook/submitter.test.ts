import { expect, test } from "vitest";
import { applyJsonPatch, parseJsonPatch } from "#apiserver/patch/json-patch.ts";
import { propertiesOf } from "#util/json.ts";
import { mutatingHandlers } from "./mutate.ts";
import { lookups } from "./testing/objects.ts";

const routes = mutatingHandlers({ controller: "controller", lookups: lookups({}) });
const submitter = "kruntimes.io/submitter";
const group = "kruntimes.io/share-group";

interface Request {
  readonly user?: string;
  readonly kind?: string;
  readonly old?: object;
  /** The specs before and after an update. */
  readonly specs?: readonly [object, object];
  readonly route?: keyof typeof routes;
}

/** Returns the metadata after the webhook's patch, and the webhook's warnings. */
async function admit(
  metadata: object | null,
  { user = "alice", kind = "Run", old, specs, route = "submitter" }: Request = {},
): Promise<Record<string, unknown>> {
  const request = {
    uid: "u",
    kind: { group: "kruntimes.io", kind },
    operation: old ? "UPDATE" : "CREATE",
    userInfo: { username: user },
    object: { metadata, spec: specs?.[1] },
    oldObject: old && { metadata: old, spec: specs?.[0] },
  };
  const { body } = await routes[route]({
    body: JSON.stringify({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request }),
  });
  const { allowed, patch, warnings } = JSON.parse(body).response;
  expect(allowed).toBe(true);
  const operations = parseJsonPatch(patch === undefined ? [] : JSON.parse(atob(patch)));
  return { ...propertiesOf(applyJsonPatch({ metadata }, operations)), warnings };
}

test.each(["Run", "Function", "WorkflowRun"])("a new %s records the user who created it", async (kind) => {
  expect(await admit({}, { kind })).toEqual({ metadata: { annotations: { [submitter]: "alice" } } });
});

test("one call removes managedFields and records the submitter", async () => {
  const metadata = { managedFields: [{ operation: "Update" }], annotations: { note: "kept" } };
  expect(await admit(metadata, { route: "trim" })).toEqual({
    metadata: { annotations: { note: "kept", [submitter]: "alice" } },
  });
});

test("a user cannot choose a submitter or a group, and gets a warning for each", async () => {
  expect(await admit({ annotations: { [submitter]: "bob", [group]: "extra" } })).toEqual({
    metadata: { annotations: { [submitter]: "alice" } },
    warnings: [expect.stringContaining(submitter), expect.stringContaining(group)],
  });
});

test("the controller passes on the share of a WorkflowRun", async () => {
  const metadata = { annotations: { [submitter]: "bob", [group]: "uid" } };
  expect(await admit(metadata, { user: "controller" })).toEqual({ metadata });
});

test("an update cannot remove, change or add the annotations", async () => {
  const old = { annotations: { [submitter]: "bob", [group]: "uid" } };
  expect(await admit({}, { old })).toEqual({ metadata: old });
  expect((await admit({ annotations: { [submitter]: "alice", [group]: "other" } }, { old })).metadata).toEqual(old);
  expect((await admit(old, { old: {} })).metadata).toEqual({ annotations: {} });
});

test("other kinds and objects without metadata are not changed", async () => {
  expect(await admit({}, { kind: "Runtime" })).toEqual({ metadata: {} });
  expect(await admit(null)).toEqual({ metadata: null });
});

test("the user who changes the spec of a Function becomes its submitter", async () => {
  const old = { annotations: { [submitter]: "bob" } };
  const update = (replicas: number) => admit(old, { kind: "Function", old, specs: [{ replicas: 1 }, { replicas }] });
  expect(await update(1)).toEqual({ metadata: old });
  expect(await update(2)).toEqual({ metadata: { annotations: { [submitter]: "alice" } } });
});
