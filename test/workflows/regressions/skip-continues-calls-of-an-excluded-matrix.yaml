# The matrix ran only because of the Stop. After the Skip, the instance that fail-fast cancelled continues its called run.
program:
  actions: {}
  workflows:
    inner:
      inputs:
        size: { type: number, required: true }
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: sim output saw inner/a/script1,${{ inputs.size }}
        b:
          needs: [a]
          runs-on: bash
          steps:
            - id: script1
              run: |-
                sim output saw inner/b/script1,${{ inputs.size }},${{ run.attempt }}
                sim lasts ${{ inputs.size }}000
                sim fails-if ${{ inputs.size == 2 }}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - id: script1
            run: |-
              sim output saw flow/a/script1
              sim lasts 20000
      b:
        needs: [a]
        if: cancelled()
        strategy: { matrix: { size: [2, 9] } }
        uses: inner
        with: { size: "${{ matrix.size }}" }
attempts:
  - actions:
      - { action: Stop, atMs: 3700 }
  - skip: { nodeFieldSelector: name=b.0 }
