import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import { review } from "#test/support/admission.ts";
import type { Lookups } from "./lookups.ts";
import { controller, lookups } from "./testing/objects.ts";

const workflow = (name: string, job: JobSpec, on?: object): Workflow => ({
  metadata: { name, uid: name },
  spec: { jobs: { job }, ...(on && { on }) },
});
const using = (uses: string): JobSpec => ({ "runs-on": "bash", steps: [{ name: "step", uses }] });
const stored = [
  workflow("manual", using("lint")),
  workflow("inner", using("deploy")),
  workflow("middle", { uses: "inner" }),
  workflow("nightly", { uses: "middle" }, { schedule: [{ cron: "0 0 * * *", suspend: true }] }),
  workflow("hook", { uses: "hooked" }, { webhook: {} }),
  workflow("cycle", { uses: "cycle" }, { schedule: [{ cron: "0 0 * * *" }] }),
];
const unavailable = () => Promise.reject(new Error("unavailable"));

/** Returns one Workflow per page. */
const workflowPage: Lookups["workflowPage"] = async (_, token = "0") => {
  const next = Number(token) + 1;
  return { items: stored.slice(next - 1, next), metadata: { continue: next < stored.length ? String(next) : "" } };
};

test.each<[string, "Action" | "Workflow", string, Partial<Lookups>, string]>([
  ["an Action that a schedule uses indirectly", "Action", "deploy", {}, "forbidden"],
  ["a Workflow that a schedule calls", "Workflow", "inner", {}, "forbidden"],
  ["a Workflow that a webhook calls", "Workflow", "hooked", {}, "forbidden"],
  ["an Action that no schedule uses", "Action", "lint", {}, "admitted"],
  ["an Action with the name of a called Workflow", "Action", "inner", {}, "admitted"],
  ["a Workflow without its schedule", "Workflow", "nightly", {}, "admitted"],
  ["with permission", "Action", "deploy", { mayStart: async () => ({ allowed: true }) }, "admitted"],
  ["while the permission cannot be checked", "Action", "deploy", { mayStart: unavailable }, "undecided"],
  ["while the Workflows cannot be listed", "Action", "lint", { workflowPage: unavailable }, "undecided"],
])("writing %s", async (_, kind, name, overrides, verdict) => {
  const build = (run: string) => {
    const steps = [{ name: "step", run }];
    return kind === "Action"
      ? { metadata: { name, uid: name }, spec: { steps } }
      : workflow(name, { "runs-on": "bash", steps });
  };

  const mayStart = async () => ({ allowed: false, why: "" }) as const;
  const deps = { controller, lookups: lookups({ workflowPage, mayStart, ...overrides }) };
  const request = { kind, namespace: "n", requester: { username: "author" }, object: build("new") };
  expect((await review({ ...request, operation: "UPDATE", oldObject: build("old") }, deps)).kind).toBe(verdict);
  // Deleting a template and creating it again has the same effect.
  expect((await review({ ...request, operation: "CREATE" }, deps)).kind).toBe(verdict);
});

test("adding a webhook requires permission to create WorkflowRuns", async () => {
  const deps = { controller, lookups: lookups({ mayStart: async () => ({ allowed: false, why: "" }) }) };
  const object = workflow("new", { uses: "inner" }, { webhook: null });
  const request = { operation: "CREATE", kind: "Workflow", namespace: "n", requester: { username: "author" } } as const;
  expect(await review({ ...request, object }, deps)).toMatchObject({
    kind: "forbidden",
    message: expect.stringContaining("spec.on.webhook requires permission"),
  });
});

test("a schedule's input with a misspelled expression is rejected", async () => {
  const inputs = { typo: "${{ run.scheduled_date }}", date: "${{ run.scheduled-date }}" };
  const job = { "runs-on": "bash", steps: [{ run: "true" }] };
  const { metadata, spec } = workflow("new", job, { schedule: [{ cron: "@daily", inputs }] });
  const object = { metadata, spec: { ...spec, inputs: { typo: {}, date: {} } } };
  const request = { operation: "CREATE", kind: "Workflow", namespace: "n", requester: { username: "author" } } as const;
  const deps = { controller, lookups: lookups({ mayStart: async () => ({ allowed: true }) }) };
  expect(await review({ ...request, object }, deps)).toMatchObject({
    kind: "invalid",
    errors: expect.arrayContaining([expect.objectContaining({ path: "spec.on.schedule[0].inputs.typo" })]),
  });
});
