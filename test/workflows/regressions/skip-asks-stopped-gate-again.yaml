# After a Stop and a Skip, a job that accepts an optional gate ran although nobody had approved the gate.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      build:
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/build/script1
              sim exits 1
      scan:
        runs-on: bash
        strategy:
          matrix:
            size: [1, 4000]
        steps:
          - id: script1
            run: |-
              sim output saw flow/scan/script1,${{ matrix.size }}
              sim lasts ${{ matrix.size }}
      approve:
        needs: [scan]
        runs-on: bash
        steps:
          - id: gate1
            suspend:
              approvers:
                users: [alice]
              outputs:
                ok:
                  default: yes
      deploy:
        needs: [build, approve]
        if: "!failure() && !cancelled()"
        runs-on: bash
        steps:
          - id: script1
            run: sim output saw flow/deploy/script1
attempts:
  - actions:
      - { action: Stop, atMs: 2700 }
  - skip:
      nodeFieldSelector: name=build
    actions: []
    answers: { gate1: reject }
