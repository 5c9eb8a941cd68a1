# An Action that fails or times out during a suspension has failed, even if the run is stopped afterwards.
program:
  actions:
    deploy:
      steps:
        - id: script1
          run: "sim output saw first\nsim lasts 4000\nsim fails-if true"
        - id: script2
          run: sim output saw second
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - id: action1
            uses: deploy
      b:
        runs-on: bash
        steps:
          - id: action1
            uses: deploy
            timeout: 2500ms
          - id: script2
            run: sim output saw third
attempts:
  - actions:
      - action: Suspend
        atMs: 700
      - action: Stop
        atMs: 9700
