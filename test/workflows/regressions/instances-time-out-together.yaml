# If two instances time out at the same time, fail-fast can cancel the second one first.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        strategy: { matrix: { size: [1, 2] } }
        runs-on: bash
        timeout: 1500ms
        steps:
          - { id: gate1, suspend: {} }
attempts:
  - answers: { gate1: reject }
    actions: []
