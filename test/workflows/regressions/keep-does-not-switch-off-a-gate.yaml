# With `keep`, job a's result for one input skipped the gate for another input, and job c ran without an approval.
program:
  actions: {}
  workflows:
    flow:
      inputs:
        text: { required: true }
      jobs:
        a:
          runs-on: bash
          outputs: { value: "${{ inputs.text }}" }
          steps:
            - { id: script1, run: sim output saw a }
        b:
          runs-on: bash
          needs: [a]
          if: needs.a.outputs.value == 'red'
          steps:
            - { id: gate1plain, suspend: {} }
        c:
          runs-on: bash
          needs: [b]
          if: "!failure() && !cancelled()"
          steps:
            - { id: script1, run: "sim output saw c,${{ inputs.text }}" }
  run:
    workflowRef: { name: flow }
    inputs: { text: green }
attempts:
  - {}
continuations:
  - edits:
      - { path: run/inputs/text, to: red }
    reuse: { keep: [a] }
    attempts:
      - {}
