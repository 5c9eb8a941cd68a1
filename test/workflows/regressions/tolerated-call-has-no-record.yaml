# The called job fails before it starts, so it has no record of its ConfigMap values. A run that reuses it repeats the call.
program:
  actions: {}
  workflows:
    inner:
      inputs: { list: {} }
      jobs:
        a:
          runs-on: bash
          strategy: { matrix: { size: "${{ fromJSON(inputs.list) }}" } }
          steps:
            - id: script1
              env: { LEVEL: { valueFrom: { configMapKeyRef: { name: settings, key: first } } } }
              run: sim output saw inner/a/script1
    flow:
      jobs:
        a: { uses: inner, continue-on-error: true }
  run:
    workflowRef: { name: flow }
attempts: [{}]
continuations:
  - { edits: [], reuse: {}, attempts: [{}] }
