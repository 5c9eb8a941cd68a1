# Takes a local folder with the readings of 200 sensors, calls a Workflow for each sensor, four at a time, and gathers the results.
# Two sensors fail. Sensor 42 recovers when you retry the run. Sensor 137 has no reading, so you skip it.
# You need a running cluster whose Runtime `bash` has an artifact store, such as the one in runtime.yaml.
#
#   kubectl apply -f examples/sensors/workflow.yaml
#   krt workflow run sensors --name today --upload data=examples/sensors/data --follow
#   krt workflow retry today
#   krt workflow wait today
#   krt workflow skip today --job each.137 --message "The sensor is broken"
#   krt workflow wait today
#   krt artifact download today report --to report.csv
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: sensor
spec:
  inputs:
    data: { type: artifact, required: true }
    id: { type: number, required: true }
  outputs:
    celsius: { value: "${{ jobs.convert.outputs.celsius }}" }
    row: { from: jobs.convert.artifacts.row.csv }
  jobs:
    extract:
      runs-on: bash
      steps:
        - name: extract
          artifacts:
            - { from: inputs.data, path: data }
          run: grep "^${{ inputs.id }}," data/readings.csv > "$KRUNTIME_ARTIFACTS_DIR/reading.csv"
    convert:
      runs-on: bash
      needs: extract
      outputs:
        celsius: ${{ steps.convert.outputs.celsius }}
      steps:
        - name: convert
          artifacts:
            - { from: jobs.extract.artifacts.reading.csv, path: reading.csv }
          env:
            OUTAGE: ${{ inputs.id == 42 && job.attempt == 1 }}
          run: |
            IFS=, read -r id fahrenheit < reading.csv
            if [ "$OUTAGE" = true ]; then echo "simulating a temporary failure"; exit 1; fi
            if [ -z "$fahrenheit" ]; then echo "sensor $id has no reading"; exit 1; fi
            celsius=$(((fahrenheit - 32) * 5 / 9))
            echo "celsius=$celsius" >> "$KRUNTIME_OUTPUTS"
            echo "$id,$celsius" > "$KRUNTIME_ARTIFACTS_DIR/row.csv"
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: sensors
spec:
  inputs:
    data: { type: artifact, required: true }
  outputs:
    summary: { value: "${{ jobs.report.outputs.summary }}" }
    report: { from: jobs.report.artifacts.report.csv }
  jobs:
    list:
      runs-on: bash
      outputs:
        ids: ${{ steps.list.outputs.ids }}
      steps:
        - name: list
          artifacts:
            - { from: inputs.data, path: data }
          run: echo "ids=[$(cut -d, -f1 data/readings.csv | paste -sd, -)]" >> "$KRUNTIME_OUTPUTS"
    each:
      needs: list
      strategy:
        fail-fast: false
        matrix:
          id: ${{ fromJSON(needs.list.outputs.ids) }}
      # Unlike max-parallel, this limit is shared by all runs.
      concurrency: { group: sensors, limit: 4 }
      uses: sensor
      with:
        data: { from: inputs.data }
        id: ${{ matrix.id }}
    report:
      runs-on: bash
      needs: each
      outputs:
        summary: ${{ steps.report.outputs.summary }}
      steps:
        - name: report
          artifacts:
            - { from: inputs.data, path: data }
            - { from: jobs.each.instances.*.artifacts.row, path: rows }
          env:
            TEMPERATURES: ${{ join(needs.each.instances.*.outputs.celsius, ' ') }}
          run: |
            cat rows/*/row > "$KRUNTIME_ARTIFACTS_DIR/report.csv"
            set -- $TEMPERATURES
            highest=$(printf '%s\n' "$@" | sort -n | tail -n 1)
            echo "summary=$# of $(grep -c , data/readings.csv) sensors, up to $highest C" >> "$KRUNTIME_OUTPUTS"
