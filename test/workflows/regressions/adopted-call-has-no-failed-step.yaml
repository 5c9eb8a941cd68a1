# The child run of an adopted job stays with the earlier run, so a Retry cannot continue it from its failed step.
program:
  actions: {}
  workflows:
    flow-called:
      jobs:
        a:
          runs-on: bash
          steps: [{ id: script1, run: "sim output saw called\nsim exits 3" }]
    flow:
      jobs:
        a:
          runs-on: bash
          steps: [{ id: script1, run: "sim output saw first\nsim exits 3" }]
        b: { continue-on-error: true, uses: flow-called }
  run:
    workflowRef: { name: flow }
attempts:
  - actions: []
continuations:
  - edits: [{ path: workflows/flow/jobs/a/steps/0/run, to: sim output saw fixed }]
    reuse: {}
    attempts:
      - actions: []
      - retry: { fromFailedStep: true, nodeFieldSelector: job=b, restartSuccessful: true }
        actions: []
