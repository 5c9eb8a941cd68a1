/**
 * Checks the data-sharing rules that concern the shape of the API: the fields that the kinds omit, and how the kinds
 * describe themselves.
 */
import { expect, test } from "vitest";
import { type Kind, kinds } from "./crd/kinds.ts";
import { type Structural, structural } from "./crd/structural.ts";

/** Returns the names of all fields below a node, at any depth. */
function fieldsOf(node: Structural): string[] {
  const members = Object.entries(node.properties ?? {});
  const below = [node.items, node.additionalProperties, ...members.map(([, member]) => member)];
  return [...members.map(([name]) => name), ...below.flatMap((each) => (each === undefined ? [] : fieldsOf(each)))];
}

const fieldsOfKind = (kind: Kind): string[] => {
  const { spec, status } = kinds[kind];
  return [spec, status].flatMap((part) => (part === undefined ? [] : fieldsOf(structural(part))));
};

test("neither Runs nor workspaces have a field for a workflow, a job or a step", () => {
  for (const kind of ["Run", "PersistentWorkspace"] as const) {
    const fields = fieldsOfKind(kind);
    expect(fields.length).toBeGreaterThan(10);
    expect(fields.filter((field) => /workflow|job|step/i.test(field))).toEqual([]);
  }
});

test("workflows have no settings for job workspaces and no binding details in their status", () => {
  // A Workflow refers to its source. A run refers to its own artifacts, its jobs' artifacts, and two kinds of sources.
  const artifactLocations = { Workflow: 1, Action: 0, WorkflowRun: 4 };
  for (const kind of ["Workflow", "Action", "WorkflowRun"] as const) {
    const fields = fieldsOfKind(kind);
    expect(fields.length).toBeGreaterThan(10);
    expect(fields.filter((field) => /workspace|volume|cleanup|boundPod|unused/i.test(field))).toEqual(
      Array(artifactLocations[kind]).fill("volumeClaimName"),
    );
  }
});

test("a workspace specifies a Runtime, a mode and a lifetime, but no volume", () => {
  const { spec } = kinds.PersistentWorkspace;
  const { properties = {} } = structural(spec);
  expect(Object.keys(properties).sort()).toEqual([
    "bindingMode",
    "cleanupPolicy",
    "mode",
    "pod",
    "restoreFrom",
    "runtime",
    "save",
    "ttlSecondsAfterUnused",
  ]);
  expect(JSON.stringify(properties.pod)).not.toMatch(/"volume\w*":/);
});

test("workspace references have no namespace", () => {
  const { workspace } = structural(kinds.Run.spec).properties ?? {};
  expect(Object.keys(workspace?.properties ?? {}).sort()).toEqual(["apiGroup", "kind", "name"]);
});
