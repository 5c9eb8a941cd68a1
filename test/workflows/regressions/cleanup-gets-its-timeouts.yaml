# A cleanup step and a cleanup job each take more than five minutes, which their timeouts allow.
program:
  actions: {}
  workflows: {}
  run:
    timeout: 1750ms
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw a/work\nsim lasts 4000" }
          - { id: script2, if: always(), timeout: 10m, run: "sim output saw a/destroy\nsim lasts 310000" }
          - { id: script3, if: always(), run: "sim output saw a/unlock" }
      b:
        if: always()
        timeout: 10m
        runs-on: bash
        steps:
          - { id: script1, run: "sim output saw b/destroy\nsim lasts 310000" }
attempts:
  - actions: []
