# Job b ran again after job c had reversed the work of job a, which the plan kept.
program:
  actions: {}
  workflows:
    flow:
      jobs:
        a:
          runs-on: bash
          steps:
            - { id: script1, run: sim output saw a }
        b:
          runs-on: bash
          needs: [a]
          steps:
            - { id: script1, run: "sim output saw b\nsim exits 1" }
        c:
          runs-on: bash
          needs: [b]
          if: always()
          steps:
            - { id: script1, run: sim output saw c }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
continuations:
  - edits: []
    reuse: {}
    attempts:
      - {}
