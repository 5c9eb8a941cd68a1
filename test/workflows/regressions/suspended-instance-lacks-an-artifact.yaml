# The instances wait for a Resume before they find that the artifact is missing, so the Stop skips them.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/a/script1
              sim lasts 2000
      b:
        needs: [a]
        strategy: { matrix: { size: [1, 2] }, fail-fast: false }
        runs-on: bash
        steps:
          - id: script1
            artifacts: [{ from: jobs.a.artifacts.file-1, path: input }]
            run: sim output saw flow/b/script1
attempts:
  - actions:
      - { action: Suspend, atMs: 700 }
      - { action: Stop, atMs: 4700 }
      - { action: Resume, atMs: 40700 }
