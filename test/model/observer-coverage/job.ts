import type { Boundary, MeasuredLifecycle } from "./lifecycle.ts";

const each = (selectors: readonly string[], boundary: Boundary): Record<string, Boundary> =>
  Object.fromEntries(selectors.map((selector) => [selector, boundary]));

export const job: MeasuredLifecycle = {
  statecharts: ["job", "job-matrix", "job-workflow"],
  roots: [],
  boundaries: {
    ...each(["api/kinds/", "api/schema/", "api/validation/", "api/batches/item-text.ts"], {
      reason: "Schemas and parsers define the syntax of values. The observers only pass on their errors.",
      tests: ["api/validation", "api/batches/item-text.test.ts"],
    }),
    ...each(
      [
        "workflows/jobs/kinds.ts",
        "workflows/steps/kinds.ts",
        "workflows/script/",
        "workflows/step-runner/built-in-actions.ts",
        "workflows/matrix/matrix.ts#expandMatrix",
        "workflows/runs/run-size.ts#sizeLimitError",
        "workflows/runs/run-size.ts#downloadLimitError",
      ],
      {
        reason: "The observers call these parts of the compiler again, with values that are known only at run time.",
        tests: ["workflows/compile", "workflows/script", "workflows/matrix", "workflows/step-runner", "test/workflows"],
      },
    ),
    ...each(
      [
        "api/names.ts",
        "controllers/workflow-run/job/resources.ts#limitsFor",
        "controllers/workflow-run/run/input-sources.ts",
        "controllers/workflow-run/step/runners.ts",
        "workflows/children/meta.ts",
        "workflows/children/workflow-run.ts#childWorkflowRun",
        "workflows/values/embedded-values.ts",
        "workflows/values/env.ts#scriptVariables",
        "workflows/values/env.ts#placeholderOf",
      ],
      {
        reason:
          "This code builds child objects for the effects. No event contains more than a name or an error from it.",
        tests: [
          "workflows/children",
          "workflows/values",
          "controllers/workflow-run/step",
          "test/simulation/job-requests.test.ts",
        ],
      },
    ),
  },
  impossible: {},
};
