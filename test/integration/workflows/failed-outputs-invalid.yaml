# That the outputs of a step that failed cannot be read is told; its reason is the failure of its program.
run:
  jobs:
    a:
      runs-on: bash
      steps:
        - { name: one, run: 'echo "no output" >> "$KRUNTIME_OUTPUTS"; exit 3' }
        - { name: two, if: failure() && steps.one.outputs.x == null, run: "true" }
expect:
  phase: Failed
  jobs:
    a:
      steps:
        one:
          phase: Failed
          reason: ExitNonZero
          exitCode: 3
          message: 'exit code 3; its outputs were not recorded: outputs line 1: "no output" is neither KEY=VALUE nor KEY<<DELIMITER'
        two: Succeeded
