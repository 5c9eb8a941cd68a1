# A pipeline fails with any of its commands, in every shell, unless the script turns that off.
run:
  jobs:
    named:
      runs-on: bash
      steps: [{ name: one, shell: bash, run: "(exit 3) | true" }]
    unnamed:
      runs-on: bash
      steps: [{ name: one, run: "(exit 3) | true" }]
    posix:
      runs-on: bash
      steps: [{ name: one, shell: sh, run: "(exit 3) | true" }]
    shebang:
      runs-on: bash
      steps: [{ name: one, run: "#!/bin/sh -u\n(exit 3) | true" }]
    batch:
      runs-on: bash
      batch: { completions: 1, run: "(exit 3) | true" }
    early:
      runs-on: bash
      steps: [{ name: one, run: "seq 1000000 | head -n 1" }]
    lenient:
      runs-on: bash
      steps: [{ name: one, run: "set +o pipefail; (exit 3) | true" }]
expect:
  phase: Failed
  jobs:
    named: { phase: Failed, steps: { one: { phase: Failed, exitCode: 3 } } }
    unnamed: { phase: Failed, steps: { one: { phase: Failed, exitCode: 3 } } }
    posix: { phase: Failed, steps: { one: { phase: Failed, exitCode: 3 } } }
    shebang: { phase: Failed, steps: { one: { phase: Failed, exitCode: 3 } } }
    batch: Failed
    early: { phase: Failed, steps: { one: { phase: Failed, exitCode: 141 } } }
    lenient: Succeeded
