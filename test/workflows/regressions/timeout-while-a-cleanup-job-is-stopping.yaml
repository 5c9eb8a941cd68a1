# The cleanup job has exceeded its own timeout and has only a cleanup step left, so the reason stays Stopped.
program:
  actions: {}
  workflows: {}
  run:
    timeout: 12s
    jobs:
      a:
        if: always()
        timeout: 4s
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/a/script1
              sim lasts 30000
          - id: script2
            if: always()
            run: |-
              sim output saw flow/a/script2
              sim lasts 20000
attempts:
  - actions:
      - { action: Stop, atMs: 1700 }
