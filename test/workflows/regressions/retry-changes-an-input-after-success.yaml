# A Retry with another input was rejected if the run had succeeded.
program:
  actions: {}
  workflows:
    flow:
      inputs:
        text: { type: string, default: red }
      jobs:
        a:
          runs-on: bash
          steps:
            - { id: script1, run: sim output saw a }
        b:
          runs-on: bash
          steps:
            - { id: script1, run: "sim output saw b,${{ inputs.text }}" }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
  - retry: { inputs: { text: green } }
  - retry: { inputs: { text: green } }
