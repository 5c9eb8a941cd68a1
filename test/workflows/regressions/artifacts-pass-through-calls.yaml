# A file passes through a matrix of nested calls. One Retry reuses what the calls returned, and the next replaces their input.
program:
  actions: {}
  workflows:
    inner:
      inputs: { file: { type: artifact } }
      outputs: { result: { from: jobs.a.artifacts.file-1 } }
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              artifacts: [{ from: inputs.file, path: input }]
              run: "sim output saw inner/a/script1\nsim artifact file-1"
    outer:
      inputs: { file: { type: artifact } }
      outputs: { result: { from: jobs.a.artifacts.result } }
      jobs:
        a: { uses: inner, with: { file: { from: inputs.file } } }
  run:
    jobs:
      a:
        runs-on: bash
        steps: [{ id: script1, run: "sim output saw main/a/script1,${{ run.attempt }}\nsim artifact file-1" }]
      b:
        needs: [a]
        strategy: { matrix: { size: [1, 2] } }
        uses: outer
        with: { file: { from: jobs.a.artifacts.file-1 } }
      c: { uses: outer }
      d:
        needs: [b, c]
        runs-on: bash
        steps:
          - id: script1
            artifacts:
              - { from: jobs.b.instances.*.artifacts.result, path: parts }
              - { from: jobs.c.artifacts.result, path: single }
            run: "sim output saw main/d/script1\nsim exits 3"
attempts:
  - {}
  - retry: {}
  - retry: { nodeFieldSelector: job=a, restartSuccessful: true }
