# A cancelled Batch reports how many items had finished.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a: { runs-on: bash, env: { SAW: "a/batch" }, batch: { run: "true", items: "[5000]" } }
attempts:
  - actions: [{ action: Stop, atMs: 700 }]
