import { expect, test } from "vitest";
import { parse } from "yaml";
import type { Workflow } from "#api/kinds/workflow.ts";
import { review } from "#test/support/admission.ts";
import { convertInput, storedInput } from "#workflows/inputs/inputs.ts";
import type { Review } from "./check.ts";
import { controller, lookups } from "./testing/objects.ts";

const id = "1234567890123456789";
const job = "runs-on: bash, steps: [{run: make}]";
const workflow: Workflow = {
  metadata: { name: "w", uid: "w" },
  spec: parse(`{inputs: {id: {}, count: {type: number}}, jobs: {a: {${job}}}}`),
};
const objectOf = (spec: string) => ({ metadata: { name: "new", uid: "new" }, spec: parse(spec) });
const runWith = (inputs: string) => `{workflowRef: {name: w}, inputs: {${inputs}}}`;

async function rejectedPaths(kind: Review["kind"], spec: string, more: Partial<Review> = {}): Promise<string[]> {
  const request = { operation: "CREATE", kind, namespace: "n", requester: { username: "ann" }, ...more } as const;
  const deps = {
    controller,
    lookups: lookups({
      workflow: async () => workflow,
      mayStart: async () => ({ allowed: true }),
      workflowRun: async () => undefined,
    }),
  };
  const verdict = await review({ ...request, object: objectOf(spec) }, deps);
  if (verdict.kind === "invalid") return verdict.errors.map(({ path }) => path);
  return verdict.kind === "admitted" ? [] : [verdict.message];
}

test.each<[Review["kind"], string, string]>([
  ["WorkflowRun", runWith(`id: ${id}`), "spec.inputs.id"],
  ["WorkflowRun", runWith(`count: -${id}`), "spec.inputs.count"],
  ["WorkflowRun", runWith(`count: "${id}"`), "spec.inputs.count"],
  ["Workflow", `{jobs: {a: {${job}, strategy: {matrix: {id: [1, ${id}]}}}}}`, "spec.jobs.a.strategy.matrix.id[1]"],
  ["Action", `{env: {ID: ${id}}, steps: [{run: make}]}`, "spec.env.ID"],
  ["WorkflowAction", `{workflowRef: {name: r}, action: Retry, retry: {inputs: {id: ${id}}}}`, "spec.retry.inputs.id"],
])("a %s with a number that would be rounded is rejected: %s", async (kind, spec, path) => {
  expect(await rejectedPaths(kind, spec)).toEqual([path]);
});

test("a long number is admitted as a string, which is how clients send it", async () => {
  const converted = convertInput("6.02e23", { type: "number", required: false });
  const count = JSON.stringify(converted.ok && storedInput(converted.value));
  expect(await rejectedPaths("WorkflowRun", runWith(`id: "${id}", count: ${count}`))).toEqual([]);
});

test("a stored Workflow with a long number can still be edited, and its schedule still starts runs", async () => {
  const spec = (text: string) => `{env: {ID: ${id}, TEXT: ${text}}, jobs: {a: {${job}}}}`;
  expect(await rejectedPaths("Workflow", spec("b"), { operation: "UPDATE", oldObject: objectOf(spec("a")) })).toEqual(
    [],
  );

  const requester = { username: controller };
  expect(await rejectedPaths("WorkflowRun", runWith(`id: ${id}, count: "${id}"`), { requester })).toEqual([]);
});
