# A Workflow with a schedule. After you apply this file to a cluster, the controller starts a WorkflowRun at 02:30 Berlin time
# from Monday to Friday. `krt local run` does not wait for the schedule. It runs the Workflow once, with the default inputs:
#
#   npx --no -- krt local run examples/schedule --follow
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: backup
spec:
  inputs:
    database: { default: staging }
  # Without the quotes, kubectl would read this key as the Boolean value true.
  "on":
    schedule:
      - cron: 30 2 * * 1-5
        timeZone: Europe/Berlin
        # Do not start a run while the previous scheduled run is still in progress.
        concurrencyPolicy: Forbid
        inputs: { database: production }
  jobs:
    backup:
      runs-on: bash
      steps:
        - name: dump
          run: echo "backed up ${{ inputs.database }}"
