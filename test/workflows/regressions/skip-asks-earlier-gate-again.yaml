# An approval does not cover a value that a Skip supplies later.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      approve:
        runs-on: bash
        steps:
          - id: gate1
            suspend:
              outputs:
                ok:
                  default: yes
      work:
        needs:
          - approve
        runs-on: bash
        outputs:
          value: built
        steps:
          - id: script3
            run: |-
              sim output saw flow/work/script3
              sim fails-if ${{ run.attempt == 1 }}
      use:
        runs-on: bash
        needs:
          - work
        steps:
          - id: script1
            run: sim output saw flow/use/script1,${{ needs.work.outputs.value }}
attempts:
  - actions: []
  - skip:
      nodeFieldSelector: name=work
      outputParameters:
        value: "[7]"
    actions: []
    answers: { gate1: reject }
