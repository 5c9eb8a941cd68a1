import { expect, test } from "vitest";
import { replicaIndex } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionTemplate } from "#api/kinds/function.ts";
import { annotations, labels } from "#api/labels.ts";
import { labelForm } from "#api/names.ts";
import { buildReplica } from "./replicas.ts";

const template: FunctionTemplate = {
  metadata: {
    labels: { team: "a", [labels.function]: "other" },
    annotations: { note: "kept", [annotations.submitter]: "bob", [annotations.shareGroup]: "extra" },
  },
  spec: { runtime: "bash", mode: { function: { handler: "greet.handle" } } },
};
const owner = (name: string): FunctionResource => ({
  metadata: { name, namespace: "n", uid: "uid", annotations: { [annotations.submitter]: "ann" } },
  spec: { template },
});

test("a replica uses the share of the Function's author, and its template cannot override reserved keys", () => {
  const { metadata } = buildReplica(owner("greet"), template, { hash: "hash" }, 1);
  expect(metadata.labels).toEqual({ team: "a", [labels.function]: "greet", [labels.functionRevision]: "hash" });
  expect(metadata.annotations).toEqual({ note: "kept", [annotations.submitter]: "ann" });
});

test("a replica installs dependencies unless the template disables that", () => {
  const installs = (from: FunctionTemplate) =>
    buildReplica(owner("greet"), from, { hash: "hash" }, 1).spec.mode?.function?.installDependencies;
  const mode = { function: { handler: "greet.handle", installDependencies: false } };
  expect([installs(template), installs({ spec: { runtime: "bash", mode } })]).toEqual([true, false]);
});

test("the name of a replica is a valid label and contains its index, even for the longest Function name", () => {
  const { name } = buildReplica(owner("a".repeat(63)), template, { hash: "hash" }, 1_234_567_890).metadata;
  expect(name).toMatch(labelForm);
  expect(replicaIndex(name)).toBe(1_234_567_890);
});
