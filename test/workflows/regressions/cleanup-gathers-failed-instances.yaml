# A name selects the artifacts of failed instances only for the job that undoes the matrix.
program:
  actions: {}
  workflows:
    main:
      jobs:
        a:
          runs-on: bash
          strategy: { fail-fast: false, matrix: { size: [1, 2] } }
          steps:
            - id: script1
              run: |-
                sim output saw main/a/script1,${{ matrix.size }}
                sim artifact part
            - id: script2
              if: matrix.size == 1
              run: |-
                sim output saw main/a/script2
                sim exits 3
        b:
          runs-on: bash
          needs: [a]
          if: always()
          undoes: a
          steps:
            - id: script1
              artifacts: [{ from: jobs.a.instances.*.artifacts.part, path: parts }]
              run: sim output saw main/b/script1
        c:
          runs-on: bash
          needs: [a]
          if: always()
          steps:
            - id: script1
              artifacts: [{ from: jobs.a.instances.*.artifacts.part, path: parts }]
              run: sim output saw main/c/script1
  run: { workflowRef: { name: main } }
attempts:
  - {}
