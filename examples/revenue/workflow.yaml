# A pandas project that fans out, draws a plot, waits for approval and runs nightly. Every job starts with the files of this
# folder and the packages in requirements.txt, which need Python 3.11 or later.
#
#   npx --no -- krt local run examples/revenue --follow
#
# docs/tasks/python-project.md shows how to try and deploy it on a cluster.
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: revenue
spec:
  source:
    path: .
    install: { language: python }
  inputs:
    date: { default: "2025-06-01" }
    publish: { type: boolean, default: false }
  "on":
    schedule:
      - cron: "30 0 * * *"
        inputs:
          date: ${{ run.scheduled-date }}
          publish: true
  timeout: 20h
  defaults:
    run: { shell: bash }
  jobs:
    extract:
      runs-on: python
      steps:
        - name: query
          run: python extract.py "${{ inputs.date }}"
    summarize:
      needs: extract
      runs-on: python
      strategy:
        matrix:
          region: [north, south, west]
      steps:
        - name: add
          artifacts:
            - { from: jobs.extract.artifacts.orders.csv, path: orders.csv }
          run: python summarize.py "${{ matrix.region }}"
    plot:
      needs: summarize
      runs-on: python
      steps:
        - name: draw
          artifacts:
            - { from: jobs.summarize.artifacts, pattern: "*.csv", path: regions }
          run: python plot.py
    publish:
      needs: plot
      if: inputs.publish
      runs-on: python
      steps:
        - name: approve
          suspend:
            message: Publish the revenue of ${{ inputs.date }}?
        - name: send
          artifacts:
            - { from: jobs.plot.artifacts.revenue.png, path: revenue.png }
          run: python publish.py
