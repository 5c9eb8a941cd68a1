import { expect, test } from "vitest";
import { parseManifests } from "./parse.ts";

const workflow = `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: 12
  labels: {release: 1.10, country: NO}
spec:
  inputs:
    version: {default: 1.10}
    here: {default: .}
  jobs:
    y:
      runs-on: bash
      continue-on-error: yes
      env: {VERSION: 1.10, ID: 1234567890123456789, PHONE: 033035600123, N: 5, COUNTRY: NO, EMPTY: , WHEN: 2026-01-02, HEX: 0x10}
      strategy:
        max-parallel: 2
        matrix: {include: [{os: a, extra: yes, version: 1.5, code: 010, py: 3.10}]}
      steps: [{name: on, run: 8080, timeout: 5s, with: {flag: yes, level: 1.0}}]
`;

test("the keys and values of a Workflow are preserved as typed", () => {
  const { documents, problems } = parseManifests("f.yaml", workflow);
  expect(problems).toEqual([]);
  expect(documents[0]?.value).toEqual({
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Workflow",
    metadata: { name: "12", labels: { release: "1.10", country: "NO" } },
    spec: {
      inputs: { version: { default: "1.10" }, here: { default: "." } },
      jobs: {
        y: {
          "runs-on": "bash",
          "continue-on-error": true,
          env: {
            VERSION: "1.10",
            ID: "1234567890123456789",
            PHONE: "033035600123",
            N: "5",
            COUNTRY: "NO",
            EMPTY: "",
            WHEN: "2026-01-02",
            HEX: "0x10",
          },
          strategy: {
            "max-parallel": 2,
            matrix: { include: [{ os: "a", extra: "yes", version: 1.5, code: "010", py: "3.10" }] },
          },
          steps: [{ name: "on", run: "8080", timeout: "5s", with: { flag: "yes", level: "1.0" } }],
        },
      },
    },
  });
});

test.each([
  [
    "the environment of a Run",
    "kind: Run\nspec: {env: [{name: A, value: 1.10}, {name: NO, value: off}], mode: {task: {args: [1.0, yes]}}}",
    {
      env: [
        { name: "A", value: "1.10" },
        { name: "NO", value: "off" },
      ],
      mode: { task: { args: ["1.0", "yes"] } },
    },
  ],
  [
    "inputs of a WorkflowRun, and its numbers",
    "kind: WorkflowRun\nspec: {workflowRef: {name: ci}, inputs: {version: 1.10}, parallelism: 2}",
    { workflowRef: { name: "ci" }, inputs: { version: "1.10" }, parallelism: 2 },
  ],
  [
    "jobs that are needed, the inputs of a trigger, and the variables of a service",
    `kind: Workflow
spec:
  on: {workflow_dispatch: {inputs: {a: {default: .}, b: {default: yes, options: [yes, no], required: true}}}}
  jobs: {b: {needs: y, services: {db: {env: {V: 1.10}}}}, c: {needs: [y, n], concurrency: {group: no, cancel-in-progress: true}}}`,
    {
      on: {
        workflow_dispatch: {
          inputs: { a: { default: "." }, b: { default: "yes", options: ["yes", "no"], required: true } },
        },
      },
      jobs: {
        b: { needs: "y", services: { db: { env: { V: "1.10" } } } },
        c: { needs: ["y", "n"], concurrency: { group: "no", "cancel-in-progress": true } },
      },
    },
  ],
  [
    "labels of the Pods of a Runtime",
    "kind: Runtime\nspec: {template: {metadata: {labels: {v: 1.10}, annotations: {on: no}}}}",
    { template: { metadata: { labels: { v: "1.10" }, annotations: { on: "no" } } } },
  ],
  [
    "an anchor, by the place that has it first",
    "kind: Workflow\nspec:\n  env: &e {A: 1.10}\n  jobs: {a: {env: *e}}",
    { env: { A: "1.10" }, jobs: { a: { env: { A: "1.10" } } } },
  ],
])("%s", (_, text, spec) => {
  expect(parseManifests("f.yaml", text).documents[0]?.value).toMatchObject({ spec });
});

test("the keys and values of a Secret and a ConfigMap are strings", () => {
  const read = (text: string) => parseManifests("f.yaml", text).documents[0]?.value;
  expect(read("kind: Secret\nstringData: {pin: 0123, on: yes}")).toMatchObject({
    stringData: { pin: "0123", on: "yes" },
  });
  expect(read("kind: ConfigMap\ndata: {port: 80}")).toMatchObject({ data: { port: "80" } });
});
