# One reconcile observes both the end of instance a.0 and the Stop. The instance succeeds, and a.1 never gets its slot.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        strategy:
          matrix:
            size:
              - 1
              - 2
          max-parallel: 1
        runs-on: bash
        isolation: Pod
        steps:
          - id: gate1plain
            suspend: {}
          - id: script1
            run: |-
              sim output saw flow/a/script1
              sim lasts 1340
attempts:
  - actions:
      - action: Stop
        atMs: 4700
