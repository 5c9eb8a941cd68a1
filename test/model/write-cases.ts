/** Status writes that get the same response from the embedded API server and a real one. */

/** Values that are not a valid status of any kind. */
export const noStatuses: readonly unknown[] = [
  {},
  { phase: null },
  { phase: "" },
  { phase: 1 },
  { phase: "Done" },
  "Pending",
  [],
];

type StatusCases = Readonly<Record<string, { readonly status: object; readonly code: number }>>;

/** Parts of a running WorkflowRun's status, and the expected response code for a PUT. */
export const memberCases: StatusCases = {
  "jobs and steps with phases": {
    status: { jobs: { build: { phase: "Running", steps: [{ name: "test", phase: "Running" }] } } },
    code: 200,
  },
  "a job without a phase": { status: { jobs: { build: {} } }, code: 422 },
  "a job with a phase that is none": { status: { jobs: { build: { phase: "Done" } } }, code: 422 },
};

/** Only the local API server validates steps. See `omitStepSchema` in scripts/generate-crds.ts. */
export const stepCases: StatusCases = {
  "a step without a phase": { status: { jobs: { build: { phase: "Running", steps: [{ name: "test" }] } } }, code: 422 },
  "a step without a name": {
    status: { jobs: { build: { phase: "Running", steps: [{ phase: "Running" }] } } },
    code: 422,
  },
  "a step that is there twice": {
    status: {
      jobs: {
        build: {
          phase: "Running",
          steps: [
            { name: "test", phase: "Running" },
            { name: "test", phase: "Failed" },
          ],
        },
      },
    },
    code: 422,
  },
};
