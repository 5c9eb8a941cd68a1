# b.2, which fail-fast cancelled, runs although the condition of its matrix has become false.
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
              sim lasts 4000
      b:
        needs: [a]
        if: failure() || cancelled()
        strategy:
          matrix:
            size: [1, 2, 3]
          max-parallel: 1
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/b/script1
              sim fails-if ${{ matrix.size == 2 }}
attempts:
  - actions:
      - { action: Stop, atMs: 1700 }
  - skip: { nodeFieldSelector: name=b.1 }
    actions: []
