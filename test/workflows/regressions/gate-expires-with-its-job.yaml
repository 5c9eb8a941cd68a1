# The gate and its job start together and have the same deadline. Either deadline can take effect first.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        timeout: 5s
        steps:
          - id: gate1
            suspend: { approvers: { users: [carol] }, duration: 5s }
          - { id: gate2, if: failure(), suspend: { duration: 5s } }
attempts:
  - {}
