# A Retry empties a matrix, and the next Retry fills it again.
program:
  actions: {}
  workflows:
    main:
      inputs: { list: { default: "[1,2]" } }
      jobs:
        a:
          runs-on: bash
          strategy: { allow-empty: true, fail-fast: false, matrix: { size: "${{ fromJSON(inputs.list) }}" } }
          outputs: { value: "${{ matrix.size }}" }
          steps:
            - id: script1
              run: |-
                sim output saw main/a/script1,${{ matrix.size }},${{ job.attempt }}
                sim artifact part
        b:
          runs-on: bash
          needs: [a]
          steps:
            - id: script1
              artifacts: [{ from: jobs.a.instances.*.artifacts.part, path: parts }]
              run: |-
                sim output saw main/b/script1,${{ needs.a.outputs.value }},${{ join(needs.a.instances.*.outputs.value) }}
                sim exits 3
  run: { workflowRef: { name: main } }
attempts:
  - {}
  - retry: { inputs: { list: "[]" } }
  - retry: {}
  - retry: { inputs: { list: "[2,1]" } }
