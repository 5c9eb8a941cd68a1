# Inputs that came to be wrong after admission make a run that cannot start; here they are refused before.
templates:
  - kind: Workflow
    name: inputs-wrong
    spec:
      inputs: { name: { required: true } }
      jobs: { a: { runs-on: bash, steps: [{ name: one, run: "true" }] } }
run: { workflowRef: { name: inputs-wrong } }
refused: 'Workflow "inputs-wrong" requires input "name"'
