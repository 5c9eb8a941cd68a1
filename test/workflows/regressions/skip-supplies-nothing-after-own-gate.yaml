# The gate of a skipped job cannot ask again, so the Skip is rejected.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      work:
        runs-on: bash
        outputs:
          value: built
        steps:
          - id: gate2plain
            suspend: {}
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
