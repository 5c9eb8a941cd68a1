# Jobs that stay skipped need no artifacts, so they do not prevent a Retry of the failed job.
program:
  actions: {}
  workflows: {}
  run:
    jobs:
      test:
        { runs-on: bash, steps: [{ id: script1, run: "sim output saw test\nsim fails-if ${{ run.attempt == 1 }}" }] }
      build: { runs-on: bash, steps: [{ id: script1, run: sim output saw build }] }
      package: { if: run.attempt == 3, runs-on: bash, steps: [{ id: script1, run: sim artifact file-1 }] }
      publish:
        needs: [test, package]
        runs-on: bash
        steps:
          [
            {
              id: script1,
              artifacts: [{ from: jobs.package.artifacts.file-1, path: file }],
              run: sim output saw publish,
            },
          ]
      deploy:
        needs: [test, build]
        if: run.attempt == 3
        runs-on: bash
        steps:
          [{ id: script1, artifacts: [{ from: jobs.build.artifacts.file-1, path: file }], run: sim output saw deploy }]
attempts:
  - actions: []
  - { retry: {}, actions: [] }
