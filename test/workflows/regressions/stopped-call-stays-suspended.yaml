# The Stop of a suspended run starts no further attempt in its called runs, so the Retry calls the innermost one again.
program:
  actions: {}
  workflows:
    inner:
      jobs:
        a:
          runs-on: bash
          steps:
            - id: script1
              run: |-
                sim output saw inner/a/script1,${{ run.attempt }}
                sim exits 1
    middle:
      jobs:
        a:
          retry: { attempts: 3 }
          uses: inner
  run:
    jobs:
      a:
        strategy: { matrix: { size: [1, 2, 3, 4] }, fail-fast: false }
        uses: middle
attempts:
  - actions:
      - { action: Suspend, atMs: 700 }
      - { action: Stop, atMs: 4700 }
      - { action: Resume, atMs: 40700 }
  - retry: {}
