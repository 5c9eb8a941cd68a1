# Job b ran only because of the Stop, so it is a cleanup job, although its condition is false in every later attempt.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/a/script1
              sim lasts 20000
      c:
        runs-on: bash
        steps:
          - id: script1
            run: sim output saw flow/c/script1
      b:
        if: cancelled() && run.attempt == 1
        needs: [a]
        runs-on: bash
        steps:
          - id: script1
            run: sim output saw flow/b/script1
attempts:
  - actions:
      - { action: Stop, atMs: 5000 }
  - retry: { nodeFieldSelector: job=c, restartSuccessful: true }
