# Only allow-empty lets a batch job succeed without items, and a Retry keeps that result.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        env: { SAW: flow/a/batch }
        batch: { run: exit 1, items: "[]", allow-empty: true, artifacts: true }
      b:
        runs-on: bash
        needs: [a]
        env: { SAW: flow/b/batch }
        batch: { run: exit 1, items: "[]" }
attempts:
  - {}
  - retry: { failedItems: true }
