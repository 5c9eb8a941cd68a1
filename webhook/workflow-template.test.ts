import { expect, test } from "vitest";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import { review } from "#test/support/admission.ts";
import type { Lookups } from "./lookups.ts";
import { lookups } from "./testing/objects.ts";

const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
const workflow = (cron?: string) => ({
  metadata: { uid: "uid", name: "w" },
  spec: { jobs, ...(cron && { true: { schedule: [{ cron }] } }) },
});
const deny: Lookups["mayStart"] = async () => ({ allowed: false, why: "" });

test.each<[string, string | undefined, Lookups["mayStart"]]>([
  ["admitted", "0 0 * * *", async () => ({ allowed: true })],
  ["forbidden", "0 0 * * *", deny],
  ["undecided", "0 0 * * *", () => Promise.reject(new Error("away"))],
  ["admitted", undefined, deny],
])("a schedule needs permission to start runs: %s with %s", async (kind, cron, mayStart) => {
  const request = {
    kind: "Workflow",
    namespace: "default",
    object: workflow(cron),
    oldObject: workflow("1 1 * * *"),
    requester: { username: "u", groups: [] },
  } as const;
  for (const operation of ["CREATE", "UPDATE"] as const) {
    expect(await review({ ...request, operation }, { lookups: lookups({ mayStart }), controller: "c" })).toMatchObject({
      kind,
    });
  }
});

test("replacing the Workflow of another repository causes a warning", async () => {
  const withServerUrl = (server_url: string) => {
    const settings = { context: { server_url, repository: "team/shop" } };
    const { specs } = importGithub("on: push\njobs: {a: {runs-on: bash, steps: [{run: x}]}}", undefined, { settings });
    return { ...workflow(), spec: specs.ci };
  };

  const oldObject = withServerUrl("https://one.example");
  const object = withServerUrl("https://two.example");
  const request = {
    operation: "UPDATE",
    kind: "Workflow",
    namespace: "default",
    object,
    oldObject,
    requester: { username: "u", groups: [] },
  } as const;
  expect(
    await review(request, { lookups: lookups({ mayStart: async () => ({ allowed: true }) }), controller: "c" }),
  ).toMatchObject({
    warnings: [expect.stringContaining("replaces a Workflow of one.example/team/shop")],
  });
});

test.each(["Workflow", "Action", "WorkflowRun"] as const)(
  "a Boolean that Python would receive as a string is rejected: %s",
  async (kind) => {
    const steps = [{ shell: "python", run: "if ${{ 1 > 2 }}: pass" }];
    const spec = kind === "Action" ? { steps } : { jobs: { a: { "runs-on": "python", steps } } };
    const request = {
      kind,
      namespace: "default",
      object: { ...workflow(), spec },
      requester: { username: "u", groups: [] },
    };
    const deps = { lookups: lookups({ mayStart: async () => ({ allowed: true }) }), controller: "c" };
    expect(await review({ ...request, operation: "CREATE" }, deps)).toMatchObject({
      kind: "invalid",
      errors: [{ advice: expect.stringContaining('write ${{ 1 > 2 }} == "true"') }],
    });
  },
);

test.each(["Workflow", "WorkflowRun"] as const)("the gates of a %s are checked", async (kind) => {
  const specWith = (suspend: object) => {
    const steps = [
      { name: "ask", if: "failure()", suspend },
      { if: "failure()", run: "true" },
    ];
    return { jobs: { a: { "runs-on": "bash", steps } } };
  };

  const apply = async (written: object) => {
    const annotations = {
      "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec: specWith(written) }),
    };
    const object = { metadata: { uid: "uid", name: "w", annotations }, spec: specWith({}) };
    const request = {
      operation: "CREATE",
      kind,
      namespace: "default",
      object,
      requester: { username: "u", groups: [] },
    } as const;
    const found = lookups({ mayStart: async () => ({ allowed: true }) });
    return JSON.stringify(await review(request, { lookups: found, controller: "c" }));
  };

  expect(await apply({})).toMatch(/invalid.*steps.ask.outcome == 'success'/);
  expect(await apply({ approvers: null })).toMatch(/invalid.*this key is empty/);
});
