# Only job b has opened the edited file. Job a is kept, until a file is added.
program:
  actions: {}
  workflows:
    flow:
      source: { path: "first rates.csv=v1" }
      jobs:
        a:
          runs-on: bash
          steps:
            - { id: script1, run: sim output saw flow/a/script1 }
        b:
          runs-on: bash
          steps:
            - { id: script1, run: "sim output saw flow/b/script1\nsim reads rates.csv" }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
continuations:
  - edits:
      - { path: workflows/flow/source/path, to: "first rates.csv=v2" }
    reuse: {}
    attempts: [{}]
  - edits:
      - { path: workflows/flow/source/path, to: "first rates.csv=v2 notes=v3" }
    reuse: {}
    attempts: [{}]
