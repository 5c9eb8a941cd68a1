# Only cleanup steps remain at the timeout, so the reason stays Stopped.
program:
  actions: {}
  workflows: {}
  run:
    timeout: 3750ms
    jobs:
      a:
        strategy: { matrix: { size: [1] } }
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/a/script1
              sim lasts 3000
          - id: script2
            if: always()
            run: |-
              sim output saw flow/a/script2
              sim lasts 4000
attempts:
  - actions:
      - { action: Stop, atMs: 1700 }
