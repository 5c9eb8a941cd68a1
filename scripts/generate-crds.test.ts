import { expect, test } from "vitest";
import { parse } from "yaml";
import { renderCrds } from "./generate-crds.ts";

test("the CRD declares the steps of a job as a list of objects, and keeps all of their fields", () => {
  const { spec } = parse(renderCrds().get("crds/kruntimes.io_workflowruns.yaml") ?? "");
  const { jobs } = spec.versions[0].schema.openAPIV3Schema.properties.status.properties;
  expect(jobs.additionalProperties.properties.steps).toMatchObject({
    type: "array",
    items: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  });
});
