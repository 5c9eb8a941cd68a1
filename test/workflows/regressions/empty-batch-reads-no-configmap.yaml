# A batch job without items has read no ConfigMap, so a run that reuses it has nothing to repeat.
program:
  actions: {}
  workflows:
    flow:
      env:
        LEVEL:
          valueFrom:
            configMapKeyRef:
              name: settings
              key: second
      jobs:
        a:
          runs-on: bash
          batch:
            run: case "$1" in *7) exit 1 ;; esac
            items: "[]"
            allow-empty: true
  run:
    workflowRef:
      name: flow
attempts:
  - actions: []
continuations:
  - edits: []
    reuse: {}
    attempts:
      - actions: []
