# An Action keeps the inputs and variables that it started with, even if its job is stopped.
program:
  actions:
    report:
      inputs: { text: { required: true } }
      steps:
        - { id: script1, run: "sim output saw first,${{ inputs.text }}\nsim lasts 5000" }
        - { id: script2, if: always(), run: 'sim output saw second,${{ inputs.text }},"${LEVEL}",${{ job.status }}' }
  workflows: {}
  run:
    jobs:
      a:
        runs-on: bash
        steps:
          - { id: action1, uses: report, with: { text: "${{ job.status }}" } }
          - { id: action2, if: always(), uses: report, with: { text: "${{ job.status }}" } }
      b:
        runs-on: bash
        steps:
          - { id: action1, uses: report, with: { text: b }, env: { LEVEL: "${{ job.status }}" } }
attempts:
  - actions: [{ action: Stop, atMs: 2700 }]
