# No script gets the source, so the suspended run has its plan without a comparison.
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
            - { id: script1, run: sim output saw a }
        b:
          runs-on: bash
          steps:
            - { id: gate1, suspend: { duration: 1s } }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
continuations:
  - edits:
      - { path: workflows/flow/source/path, to: first helper.py=v2 }
      - { path: run/suspend, to: true }
    reuse: {}
    attempts:
      - actions: [{ atMs: 700, action: Stop }]
