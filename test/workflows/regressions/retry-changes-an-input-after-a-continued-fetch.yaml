# Attempt 2 continues the job `source`. That job has then finished, so it does not prevent another input in attempt 3.
program:
  actions: {}
  workflows:
    flow:
      inputs:
        text: { default: red }
      source:
        git: { repoURL: "https://git.example.com/app.git", directory: app, runs-on: bash, commitSHA: v2 }
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: sim output saw flow/a/script1,${{ inputs.text }}
  run:
    workflowRef: { name: flow }
attempts:
  - actions: [{ atMs: 0, action: Stop }]
  - retry: { fromFailedStep: true }
  - retry: { inputs: { text: blue } }
