# The second run gets its plan in attempt 2. It adopted a result of another attempt 2, although `job.attempt` differs.
program:
  actions: {}
  workflows:
    flow:
      source: { path: first }
      jobs:
        a:
          runs-on: bash
          source: none
          steps:
            - id: script1
              run: |-
                sim output saw a,${{ job.attempt }}
                sim fails-if ${{ run.attempt == 1 }}
        b:
          runs-on: bash
          steps:
            - { id: script1, run: sim output saw b }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
  - retry: {}
continuations:
  - edits:
      - { path: workflows/flow/source/path, to: first helper.py=v2 }
      - { path: run/suspend, to: true }
    reuse: { rerun: [b] }
    attempts:
      - actions: [{ atMs: 700, action: Stop }]
      - retry: {}
