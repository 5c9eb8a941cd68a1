import { expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { workflowErrors } from "../compile/workflow.ts";
import { plainJobs } from "./jobs.ts";

const workflow = (job: object, top: object = {}): WorkflowSpec => ({
  ...top,
  jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }], ...job } },
});

test("a step is identified by its id, its name or its content, and an explicit name is kept", () => {
  const steps = [
    { run: "make" },
    { name: "make", run: "x" },
    { id: "i", name: "n", run: "x" },
    { name: "Two words", run: "x" },
    { suspend: {} },
  ];
  expect(plainJobs(workflow({ steps })).a?.steps?.map(({ name }) => name)).toEqual([
    "make-2",
    "make",
    "i",
    "Two-words",
    "step-5",
  ]);
});

test("a step overrides its job's defaults, which override the workflow's", () => {
  const steps = [{ run: "x" }, { run: "x", shell: "node" }, { run: "#!/bin/x" }, { suspend: {} }];
  const spec = workflow(
    { steps, defaults: { run: { shell: "sh" } } },
    { defaults: { run: { shell: "python", "working-directory": "d" } } },
  );
  expect(plainJobs(spec).a?.steps?.map((step) => [step.shell, step["working-directory"]].join())).toEqual([
    "sh,d",
    "node,d",
    ",d",
    ",",
  ]);
});

const schedule = (entry: object) => ({ on: { schedule: [{ cron: "0 0 * * *", ...entry }] } });

test.each([
  ["jobs.a.needs", { needs: { b: 1 } }, {}],
  ["jobs.a.timeout-minutes", { timeout: "1m", "timeout-minutes": 1 }, {}],
  ["jobs.a.container.volumes", { container: { image: "x", volumes: [] } }, {}],
  ["jobs.a.services.db.image", { services: { db: {} } }, {}],
  ["jobs.a.steps[0].if", { services: { db: { image: "x" } }, steps: [{ run: "x", if: "nothing" }] }, {}],
  ["jobs.a.steps[0].with.lfs", { steps: [{ uses: "actions/checkout@v4", with: { lfs: true, "fetch-depth": 0 } }] }, {}],
  ["jobs.a.steps[0].working-directory", { steps: [{ suspend: {}, "working-directory": "d" }] }, {}],
  ["jobs.a.concurrency.queue", { concurrency: { group: "g", queue: "max", "cancel-in-progress": true } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: 0 } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: 1.5 } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: 1001 } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: [2] } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: "${{ inputs.none }}" } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: 2, queue: "single" } }, {}],
  ["jobs.a.concurrency.limit", { concurrency: { group: "g", limit: 2, "cancel-in-progress": true } }, {}],
  ["concurrency", {}, { concurrency: "${{ matrix.os }}" }],
  ["run-name", {}, { "run-name": "${{ inputs.none }}" }],
  ["on.push", {}, { true: ["workflow_dispatch", "push"] }],
  ["on.schedule[0].cron", {}, schedule({ cron: "* * * * * *" })],
  ["on.schedule[0].cron", {}, schedule({ cron: "0 0 30 2 *" })],
  ["on.schedule[0].timeZone", {}, schedule({ timeZone: "Europe/Atlantis" })],
  ["on.schedule[0].concurrencyPolicy", {}, schedule({ concurrencyPolicy: "Queue" })],
  ["on.schedule[0].inputs.none", {}, schedule({ inputs: { none: 1 } })],
])("an error in %s is reported at that path", (path, job, top) => {
  expect(workflowErrors(workflow(job, top)).map((error) => error.path)).toEqual([`spec.${path}`]);
});
