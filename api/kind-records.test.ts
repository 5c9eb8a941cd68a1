import { expect, expectTypeOf, test } from "vitest";
import { kinds } from "./crd/kinds.ts";
import { type KindRecord, kindRecords } from "./kind-records.ts";
import { ownResources } from "./resources.ts";

test("every resource has a record under its plural name, and a CRD under its kind", () => {
  const resourcesOf = (table: Record<string, KindRecord>) =>
    new Map(Object.entries(table).map(([key, { resource }]) => [key, resource]));
  expect(resourcesOf(kindRecords)).toEqual(new Map(ownResources.map((resource) => [resource.plural, resource])));
  expect(resourcesOf(kinds)).toEqual(new Map(ownResources.map((resource) => [resource.kind, resource])));
});

test("a kind must declare stored references if its schema contains an artifact or an upload", () => {
  expectTypeOf<Omit<KindRecord, "storedReferences">>().not.toExtend<KindRecord>();
  for (const [kind, { spec, status, storedReferences }] of Object.entries(kinds)) {
    if (JSON.stringify([spec, status]).includes('"digest":')) expect(storedReferences, kind).not.toBe("none");
  }
});
