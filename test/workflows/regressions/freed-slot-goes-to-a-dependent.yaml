# When a job ends, its dependents compete for its slot with the jobs that are already waiting.
program:
  actions: {}
  workflows: {}
  run:
    parallelism: 1
    jobs:
      a:
        strategy: { matrix: { size: [1, 2, 3] } }
        runs-on: bash
        env: { SAW: a }
        batch: { run: 'case "$1" in *7) exit 1 ;; esac', items: "[1,7]" }
      b:
        needs: [a]
        runs-on: bash
        steps:
          - { id: script1, run: sim output saw b }
      c:
        needs: [b]
        if: "!cancelled()"
        strategy: { matrix: { size: [1, 2] } }
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw c
              sim lasts 9000
      d:
        concurrency: { group: flow-jobs-queue, queue: max }
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw d
              sim lasts 9000
attempts:
  - actions:
      - { atMs: 4700, action: Stop }
