# One reconcile observes both the end of job c and the Stop. The job succeeds, and the run ends as Stopped.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        concurrency:
          group: flow-jobs-limit
          limit: 2
        runs-on: bash
        steps:
          - id: script2
            run: |-
              sim output saw flow/a/script2
              sim lasts 4000
      b:
        concurrency:
          group: flow-jobs-queue
          queue: max
        runs-on: bash
        timeout: 2500ms
        steps:
          - id: gate1plain
            suspend: {}
      c:
        continue-on-error: true
        runs-on: bash
        steps:
          - id: script2
            run: |-
              sim output saw flow/c/script2
              sim lasts 5000
      d:
        needs:
          - b
          - c
        if: "!(needs.c.result != 'skipped')"
        runs-on: bash
        steps:
          - id: script2
            run: |-
              sim output saw flow/d/script2
              sim lasts 4000
    parallelism: 1
attempts:
  - answers:
      gate1: no
      gate2: yes
      gate3: yes
    actions:
      - action: Stop
        atMs: 11700
  - retry:
      nodeFieldSelector: name=b
      restartSuccessful: true
    answers:
      gate1: reject
      gate2: yes
      gate3: yes
    actions: []
