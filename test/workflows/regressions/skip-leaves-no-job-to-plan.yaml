# The second run is stopped before it has its source. After the Skip, no job is left, so the run needs no plan.
program:
  actions: {}
  workflows:
    flow:
      source:
        git: { repoURL: "https://git.example.com/app.git", directory: app, runs-on: bash, commitSHA: v2 }
      jobs:
        a:
          if: always()
          runs-on: bash
          steps:
            - { id: script1, run: "sim output saw flow/a/script1,a" }
  run:
    workflowRef: { name: flow }
attempts:
  - {}
continuations:
  - edits:
      - { path: run/suspend, to: true }
    reuse: { rerun: [a] }
    attempts:
      - actions: [{ atMs: 700, action: Stop }]
      - skip: { nodeFieldSelector: name=a }
