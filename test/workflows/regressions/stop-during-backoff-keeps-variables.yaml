# No later attempt replaces the failed one, so the cleanup step reads its variables.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - id: script1
            retry: { attempts: 2, backoff: 5s }
            run: "sim output saw first\nsim env LEVEL set\nsim exits 3"
          - { id: script2, if: always(), run: 'sim output saw cleanup,"${LEVEL}"' }
attempts:
  - actions: [{ action: Stop, atMs: 2700 }]
