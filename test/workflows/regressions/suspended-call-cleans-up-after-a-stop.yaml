# A step fails while the top-level run is suspended. The Stop ends that suspension, but the cleanup job must see the Stop.
program:
  actions: {}
  workflows:
    inner:
      jobs:
        a:
          runs-on: bash
          steps:
            - { id: script1, run: "sim output saw inner/a/script1\nsim lasts 2000\nsim exits 3" }
            - { id: script2, run: sim output saw inner/a/script2 }
        b:
          needs: [a]
          if: cancelled()
          runs-on: bash
          steps: [{ id: script1, run: sim output saw inner/b/script1 }]
    outer:
      jobs:
        a: { uses: inner }
  run:
    jobs:
      a: { uses: inner }
      b: { uses: outer }
attempts:
  - actions:
      - { atMs: 700, action: Suspend }
      - { atMs: 4700, action: Stop }
