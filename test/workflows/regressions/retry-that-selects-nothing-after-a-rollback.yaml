# A Retry that selects only a successful job has nothing to do, although a rollback has undone that job's setup.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      approve:
        runs-on: bash
        outputs:
          value: ${{ steps.gate1.outputs.ok }}
        steps:
          - id: gate1
            suspend:
              outputs:
                ok:
                  default: yes
      setup:
        runs-on: bash
        steps:
          - id: script1
            run: sim output saw flow/setup/script1
      work:
        needs:
          - setup
        runs-on: bash
        outputs:
          value: built
        steps:
          - id: script2
            run: sim output saw flow/work/script2
          - id: script3
            run: |-
              sim output saw flow/work/script3
              sim fails-if ${{ run.attempt == 1 }}
      use:
        runs-on: bash
        needs:
          - approve
          - work
        steps:
          - id: script1
            run: sim output saw flow/use/script1,${{ needs.work.outputs.value }}
      cleanup:
        runs-on: bash
        needs:
          - use
        if: cancelled()
        undoes: setup
        steps:
          - id: script1
            run: sim output saw flow/cleanup/script1
attempts:
  - answers:
      gate1: reject
      gate2: reject
      gate3: yes
    actions: []
  - retry:
      failedItems: true
      fromFailedStep: true
    answers:
      gate1: reject
      gate2: yes
      gate3: no
    actions:
      - action: Stop
        atMs: 1700
      - action: Terminate
        atMs: 4700
  - retry:
      ignoreCleanup: true
      nodeFieldSelector: job=work
    answers:
      gate1: reject
      gate2: reject
      gate3: yes
    actions:
      - action: Stop
        atMs: 700
    replacePodsAtMs: 4435
