# The outputs of a job or matrix that could not start are empty strings, also if continue-on-error tolerates the failure.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps: [{ id: script1, run: sim output saw build }]
      b:
        needs: [a]
        runs-on: bash
        continue-on-error: true
        outputs: { value: b }
        steps: [{ id: script1, run: sim output saw b, artifacts: [{ from: jobs.a.artifacts.missing, path: file }] }]
      c:
        needs: [a]
        runs-on: bash
        continue-on-error: true
        strategy: { matrix: { size: [1] } }
        outputs: { value: c }
        steps: [{ id: script1, run: sim output saw c, artifacts: [{ from: jobs.a.artifacts.missing, path: file }] }]
      d:
        needs: [b, c]
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw job,${{ needs.b.outputs.value }}" }
          - { id: script2, run: "sim output saw matrix,${{ needs.c.outputs.value }}" }
attempts: [{}]
