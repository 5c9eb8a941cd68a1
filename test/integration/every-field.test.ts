import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { type Kind, kinds } from "#api/crd/kinds.ts";
import { prune } from "#apiserver/crd/prune.ts";
import { compileSchema } from "#apiserver/crd/schema.ts";
import { validateNode } from "#apiserver/crd/validate.ts";
import type { FieldError } from "#apiserver/field-errors.ts";
import { kindLifecycles } from "#machines/index.ts";

const dump = parseAllDocuments(readFileSync(new URL("every-field.yaml", import.meta.url), "utf8"));

test.each(dump.map((document): { kind: Kind; status: object } => document.toJS()))(
  "a $kind from the first release can be read with all of its fields",
  (object) => {
    const crd = parse(readFileSync(`crds/kruntimes.io_${kinds[object.kind].resource.plural}.yaml`, "utf8"));
    const schema = compileSchema(crd.spec.versions[0].schema.openAPIV3Schema);
    const errors: FieldError[] = [];
    validateNode(schema, object, undefined, "", errors);
    expect([errors, prune(schema, structuredClone(object), "", [])]).toEqual([[], object]);
    for (const { persistence } of kindLifecycles.filter(({ kind }) => kind === object.kind)) {
      expect(persistence?.toStatus(persistence.restore(object.status))).toEqual(object.status);
    }
  },
);
