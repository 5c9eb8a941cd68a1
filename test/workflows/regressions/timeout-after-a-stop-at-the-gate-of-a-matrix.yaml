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
          - id: gate1
            suspend: {}
          - id: script2
            if: cancelled()
            run: |-
              sim output saw flow/a/script2
              sim lasts 4000
attempts:
  - actions:
      - { action: Stop, atMs: 1700 }
