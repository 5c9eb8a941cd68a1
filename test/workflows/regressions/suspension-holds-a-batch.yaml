# A suspension holds the remaining items of a Batch, so a much later Stop still cancels the job.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        env: { SAW: flow/a/batch }
        batch:
          run: case "$1" in *7) exit 1 ;; esac
          completions: 6
attempts:
  - actions:
      - action: Suspend
        atMs: 50
      - action: Stop
        atMs: 120700
