# The cleanup job has another attempt after the run's timeout, so the reason becomes TimedOut.
program:
  actions: {}
  workflows: {}
  run:
    timeout: 12s
    jobs:
      a:
        if: always()
        timeout: 4s
        retry: { attempts: 2 }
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
