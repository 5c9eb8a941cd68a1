import type { Boundary, MeasuredLifecycle } from "./lifecycle.ts";

const actions = "controllers/workflow-run/actions";

const all = (selectors: readonly string[], boundary: Boundary) =>
  Object.fromEntries(selectors.map((selector) => [selector, boundary]));

export const workflowAction: MeasuredLifecycle = {
  statecharts: ["workflow-action"],
  roots: [
    `${actions}/apply.ts`,
    `${actions}/request.ts#requestOf`,
    `${actions}/retry.ts`,
    "controllers/workflow-action/rejection.ts",
  ],
  boundaries: {
    ...all(["api/kinds/", "api/resources.ts", "api/names.ts"], {
      reason: "Schemas and the names of objects are data that every component shares.",
      tests: ["api"],
    }),
    ...all(
      [
        "machines/job/",
        "machines/job-matrix/",
        "machines/job-workflow/",
        "machines/step/",
        "machines/step-gate/",
        "machines/workflow-run/",
        "machines/work/",
      ],
      {
        reason: "An action sends events to these statecharts, which have separate oracles.",
        tests: ["test/model/paths.test.ts", "test/model/situations"],
      },
    ),
    ...all(["workflows/jobs/", "workflows/steps/", "workflows/step-runner/"], {
      reason: "These tables describe the kinds of jobs and steps, and mostly serve the compiler.",
      tests: ["workflows/compile", "test/workflows"],
    }),
    ...all(["workflows/values/", "workflows/matrix/"], {
      reason: "Expression values and matrices belong to the lifecycle of a job.",
      tests: ["test/model/situations/job.test.ts", "test/model/situations/job-matrix.test.ts", "test/workflows"],
    }),
    "workflows/inputs/inputs.ts": {
      reason: "Inputs are converted and validated as when a run is created.",
      tests: ["workflows/inputs"],
    },
    "workflows/runs/node-field-selector.ts#parseNodeFieldSelector": {
      reason: "The observers see only the terms or the error, and the syntax has separate tests.",
      tests: ["workflows/runs/node-field-selector.test.ts"],
    },
  },
  impossible: {},
};
