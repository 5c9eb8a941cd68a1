# The step that saves a cache can fail without failing its job. That does not make the job's timeout part of its definition.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: cache1, uses: actions/setup-go@v5 }
      b:
        runs-on: bash
        steps:
          - { id: script1, run: sim exits 1 }
attempts:
  - {}
continuations:
  - edits:
      - { path: run/jobs/a/timeout, to: 10m }
    reuse: {}
    attempts:
      - {}
