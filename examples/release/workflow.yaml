# A release workflow that uses many features of the workflow language: typed inputs, a reusable Action, a matrix, a condition, a
# gate that opens automatically, a job that calls another Workflow, and a job that runs even if other jobs fail. docs/concepts/workflows.md
# explains these features.
#
#   npx --no -- krt local run examples/release --follow
#   npx --no -- krt local run examples/release --follow --set dry=false --set version=2.0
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
kind: Action
metadata:
  name: checksum
spec:
  inputs:
    file: { required: true, description: File to checksum }
  outputs:
    sum: { value: "${{ steps.sum.outputs.sum }}" }
  steps:
    - name: sum
      run: echo "sum=$(cksum < ${{ inputs.file }} | cut -d ' ' -f 1)" >> "$KRUNTIME_OUTPUTS"
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: publish
spec:
  inputs:
    tag: { required: true }
    dry: { type: boolean }
  outputs:
    url: { value: "${{ jobs.push.outputs.url }}" }
  jobs:
    push:
      runs-on: bash
      outputs:
        url: ${{ steps.push.outputs.url || 'nowhere' }}
      steps:
        - name: push
          if: inputs.dry == false
          run: echo "url=https://example.com/${{ inputs.tag }}" >> "$KRUNTIME_OUTPUTS"
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: release
spec:
  inputs:
    version: { default: "1.4.2", description: Version to release }
    dry: { type: boolean, default: true, description: Run every job without publishing }
  env:
    CHANNEL: stable
  outputs:
    url: { value: "${{ jobs.publish.outputs.url }}" }
  jobs:
    test:
      runs-on: bash
      strategy:
        max-parallel: 2
        matrix:
          mode: [fast, slow]
          size: [1, 2]
          exclude: [{ size: 2, mode: slow }]
      steps:
        - name: check
          retry: { attempts: 2 }
          run: echo "size ${{ matrix.size }}, ${{ matrix.mode }}, on $CHANNEL"
    build:
      needs: [test]
      runs-on: bash
      outputs:
        sum: ${{ steps.checksum.outputs.sum }}
      steps:
        - name: pack
          env: { VERSION: "${{ inputs.version }}" }
          run: printf 'release %s' "$VERSION" > app.txt
        - name: checksum
          uses: checksum
          with: { file: app.txt }
        - name: approve
          suspend:
            duration: 1s
            message: Which channel should get ${{ inputs.version }}?
            outputs:
              channel: { default: beta, options: [beta, stable] }
        - name: note
          run: echo "channel ${{ steps.approve.outputs.channel }}"
    publish:
      needs: [build]
      uses: publish
      with:
        tag: v${{ inputs.version }}
        dry: ${{ inputs.dry }}
    report:
      needs: [build, publish]
      if: always()
      undoes: []
      runs-on: bash
      steps:
        - name: say
          run: |
            echo "build ${{ needs.build.result }}, sum ${{ needs.build.outputs.sum }}"
            echo "published at ${{ needs.publish.outputs.url || 'no place' }}"
---
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowRun
metadata:
  name: release
spec:
  workflowRef:
    name: release
