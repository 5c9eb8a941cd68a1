# The first Retry swaps two failed instances, and repeats only one of them. The other must not continue in the files of its new ID.
program:
  actions: {}
  workflows:
    flow:
      inputs: { list: { default: "[1,2]" } }
      jobs:
        a:
          runs-on: bash
          strategy: { fail-fast: false, matrix: { size: "${{ fromJSON(inputs.list) }}" } }
          steps:
            - { id: script1, run: "sim output saw flow/a/script1,${{ matrix.size }}" }
            - { id: script2, run: "sim output saw flow/a/script2\nsim exits 3" }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
  - retry: { nodeFieldSelector: name=a.0, inputs: { list: "[2,1]" } }
  - retry: { nodeFieldSelector: name=a.0, fromFailedStep: true }
