# A Retry from the failed step repeats neither the gate nor the first step of the Action, also in a matrix with a concurrency group.
program:
  actions:
    maintain:
      steps:
        - { id: script1, run: "sim output saw reboot\nsim env LEVEL rebooted" }
        - { id: script2, run: "sim output saw check,\"${LEVEL}\"\nsim fails-if ${{ run.attempt != 3 }}" }
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        strategy: { fail-fast: false, matrix: { size: [1, 2] } }
        concurrency: { group: hosts, queue: max }
        steps:
          - { id: gate1, suspend: { outputs: { ok: {} } } }
          - { id: action2, uses: maintain }
          - { id: script3, run: "sim output saw report,${{ steps.gate1.outputs.ok }}" }
attempts:
  - {}
  - { retry: { fromFailedStep: true }, answers: { gate1: reject } }
  - { retry: { fromFailedStep: true }, answers: { gate1: reject } }
