import { expect, test } from "vitest";
import type { StepSpec } from "#api/kinds/job.ts";
import { formatErrors } from "../compile/field-error.ts";
import { compileAction, compileWorkflow, workflowErrors } from "../compile/workflow.ts";
import { unlistedReferenceErrors } from "./unlisted.ts";

const ref = { name: "settings", key: "mode" };
const env = { MODE: { valueFrom: { configMapKeyRef: ref } } };
const errorsOf = (step: StepSpec, job: object = {}) =>
  workflowErrors({ env, jobs: { a: { "runs-on": "bash", steps: [step], ...job } } });

test.each([
  [{ valueFrom: { secretKeyRef: { ...ref, name: "${{ run.name }}" } } }, "cannot contain expressions"],
  [{ valueFrom: { secretKeyRef: ref, configMapKeyRef: ref } }, "exactly one of"],
  [{ valueFrom: {} }, "exactly one of"],
  [{ valueFrom: { secretKeyRef: { name: "db" } } }, "secretKeyRef.key: expected required"],
  [{ valueFrom: { secretKeyRef: { ...ref, key: "../other" } } }, "secretKeyRef.key"],
  [{ valueFrom: { fieldRef: {} } }, "fieldRef: unexpected property"],
  [{ ...env.MODE, value: "a" }, "value: unexpected property"],
  [{ secretKeyRef: ref }, "valueFrom: expected required"],
])("the variable %j is rejected", (value, message) => {
  expect(formatErrors(errorsOf({ run: "true", env: { A: value } }))).toContain(message);
});

test.each<[StepSpec, object?]>([
  [{ run: "true", if: "env.mode == 'live'" }],
  [{ run: "true", "continue-on-error": "${{ env.MODE == 'test' }}" }],
  [{ run: "true", "working-directory": "${{ env.MODE }}" }],
  [{ run: "true", env: { A: "is-${{ env.MODE }}" } }],
  [{ run: "echo ${{ env.A || 'none' }}", env: { A: "${{ env.MODE }}" } }],
  [{ uses: "deploy", with: { mode: "${{ env.MODE }}" } }],
  [{ suspend: { message: "${{ env.MODE }}" } }],
  [{ run: "true" }, { outputs: { mode: "${{ env.MODE }}" } }],
])("the controller cannot read the value for %j", (step, job = {}) => {
  expect(errorsOf(step, job)).toMatchObject([{ message: expect.stringContaining("cannot be used here") }]);
});

test("a variable that overrides a reference is an ordinary value", () => {
  expect(errorsOf({ run: "true", if: "env.MODE == 'live'" }, { env: { MODE: "live" } })).toEqual([]);
});

test("the conditions of an Action are checked too", () => {
  expect(compileAction({ env, steps: [{ run: "true", if: "env.MODE" }] })).toMatchObject({
    errors: [{ path: "spec.steps[0].if" }],
  });
});

test("a service gets a reference only through a variable of its job", () => {
  const withService = (variables: object) =>
    errorsOf({ run: "true" }, { services: { db: { image: "redis", env: variables } } });
  expect(withService(env)).toMatchObject([{ path: "spec.jobs.a.services.db.env.MODE" }]);
  expect(withService({ MODE: "${{ env.MODE }}" })).toEqual([]);
});

test("the Runtime of a job that has only a gate does not need to list the workflow's references", async () => {
  const jobs = {
    approve: { "runs-on": "gates", steps: [{ suspend: {} }] },
    deploy: { "runs-on": "scripts", steps: [{ run: "true" }] },
  };
  const compiled = compileWorkflow({ env, jobs });
  const spec = { template: { spec: { containers: [] } } };
  expect(compiled.ok && (await unlistedReferenceErrors(compiled.plan, async () => ({ spec })))).toMatchObject([
    { message: "Runtime scripts does not list ConfigMap settings" },
  ]);
});
