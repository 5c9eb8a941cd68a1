import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowInstall } from "#api/kinds/workflow-install.ts";
import { compileWorkflow } from "../compile/workflow.ts";
import { withPlaceholderSource } from "./source.ts";

const compile = (install: Partial<WorkflowInstall>, job: Partial<JobSpec> = {}) =>
  compileWorkflow(
    withPlaceholderSource({
      source: { path: ".", install: { language: "python", ...install } },
      inputs: { index: {} },
      jobs: { a: { "runs-on": "python", steps: [{ run: "pass" }], ...job } },
    }),
  );

test("the installer's variables can be literals and secrets", () => {
  const env = [
    { name: "PIP_RETRIES", value: "2" },
    { name: "PIP_INDEX_URL", valueFrom: { secretKeyRef: { name: "workflow-secrets", key: "INDEX" } } },
  ];
  expect(compile({ env: { PIP_RETRIES: 2, PIP_INDEX_URL: "${{ secrets.INDEX }}" } })).toMatchObject({
    plan: { source: { install: { env } } },
  });
});

test.each([
  [{ env: { PIP_INDEX_URL: "${{ inputs.index }}" } }, "env.PIP_INDEX_URL"],
  [{ env: { PIP_INDEX_URL: "https://ci:${{ secrets.TOKEN }}@example.com" } }, "env.PIP_INDEX_URL"],
  [{ env: { HOME: "/" } }, "env.HOME"],
  [{ timeout: "0s" }, "timeout"],
  [{ file: "../requirements.txt" }, "file"],
  [{ language: "node" as const, groups: ["dev"] }, "groups"],
])("%j is rejected", (install, field) => {
  expect(compile(install)).toMatchObject({ errors: [{ path: `spec.source.install.${field}` }] });
});

test.each([
  ["actions/setup-python@v5", "python", "node"],
  ["actions/setup-node@v4", "node", "python"],
] as const)("%s is rejected only in a job that has packages for %s", (uses, language, other) => {
  const steps = [{ uses }, { run: "pass" }];

  expect(compile({ language }, { steps })).toMatchObject({
    errors: [{ message: expect.stringContaining("would hide") }],
  });
  expect(compile({ language }, { steps, source: "files" }).ok).toBe(true);
  expect(compile({ language: other }, { steps }).ok).toBe(true);
});
