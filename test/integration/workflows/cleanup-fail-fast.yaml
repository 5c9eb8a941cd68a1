# Instances that fail-fast ends clean up in the files that they have.
run:
  jobs:
    t:
      runs-on: bash
      strategy: { matrix: { n: [1, 2] } }
      steps:
        - { name: lock, run: 'echo "${{ matrix.n }}" > lock' }
        # The first one fails when the second is at work.
        - name: work
          run: |
            begun="/tmp/begun-${{ run.uid }}"
            if test ${{ matrix.n }} = 2; then touch "$begun"; exec sleep 600; fi
            until rm "$begun" 2> /dev/null; do sleep 0.05; done; exit 1
        - { name: unlock, if: cancelled(), run: test "$(cat lock)" = 2 }
expect:
  phase: Failed
  jobs:
    t: { phase: Failed, reason: JobFailed }
    t.0: { phase: Failed, reason: StepFailed, steps: { unlock: { phase: Skipped, reason: ConditionNotMet } } }
    t.1: { phase: Cancelled, reason: InstanceFailed, steps: { lock: Succeeded, work: Cancelled, unlock: Succeeded } }
