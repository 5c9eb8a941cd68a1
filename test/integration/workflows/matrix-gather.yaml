# One step reads the values and same-named artifacts of all instances, also after an empty matrix.
run:
  jobs:
    each:
      runs-on: bash
      continue-on-error: true
      strategy: { matrix: { item: [c, b, a] } }
      outputs: { size: "${{ steps.two.outputs.size }}" }
      steps:
        - { name: one, run: 'echo ${{ matrix.item }} > "$KRUNTIME_ARTIFACTS_DIR/part"' }
        - {
            name: two,
            run: '[[ ${{ matrix.item }} != b ]]; echo size=${{ strategy.job-index }} >> "$KRUNTIME_OUTPUTS"',
          }
    none:
      runs-on: bash
      strategy: { allow-empty: true, matrix: { item: "${{ fromJSON('[]') }}" } }
      outputs: { size: "1" }
      steps: [{ name: one, run: "false" }]
    join:
      runs-on: bash
      needs: [each, none]
      outputs:
        parts: ${{ steps.one.outputs.parts }}
        sizes: ${{ join(needs.each.instances.*.outputs.size) }}
        none: ${{ toJSON(needs.none.instances) }}${{ needs.none.outputs.size }}
      steps:
        - name: one
          artifacts:
            - { from: jobs.each.instances.*.artifacts.part, path: parts }
            - { from: jobs.none.instances.*.artifacts.part, path: none }
          run: echo parts=$(grep . parts/*/part) >> "$KRUNTIME_OUTPUTS"
expect:
  phase: Succeeded
  jobs:
    none: { phase: Succeeded, reason: MatrixEmpty }
    join: { outputs: { parts: "parts/000/part:c parts/002/part:a", sizes: "0,,2", none: "[]" } }
