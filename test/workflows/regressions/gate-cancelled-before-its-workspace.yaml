# The second instance fails as the first one reaches its gate. The first one has no workspace yet, and does not clean up.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        strategy: { matrix: { size: [1, 2] }, max-parallel: 1 }
        resources: { requests: { runs: "${{ matrix.size == 1 && '1' || 'many' }}" } }
        runs-on: bash
        steps:
          - id: gate1
            suspend: {}
          - id: script2
            if: always()
            run: sim output saw flow/a/script2
attempts:
  - answers: { gate1: "yes" }
