# The job `source` succeeds just before a Stop, so the comparison of the sources never starts.
program:
  actions: {}
  workflows:
    flow-called2:
      inputs:
        text:
          required: true
        flag:
          type: boolean
          default: true
        count:
          type: number
        target:
          type: choice
          options:
            - test
            - live
        list:
          default: "[1,2]"
        file:
          type: artifact
      outputs:
        value:
          value: ${{ jobs.a.outputs.value }}
      jobs:
        a:
          runs-on: bash
          outputs:
            value: ${{ steps.script1.outputs.value }}
          steps:
            - id: script1
              run: |-
                sim output saw flow-called2/a/script1,"${LEVEL}",${{ run.attempt }},${{ job.attempt }},${{ run.commit }}
                sim output value script1-${{ inputs.target }}
                sim env LEVEL file-${{ run.attempt }}
            - id: gate2plain
              suspend: {}
      source:
        git:
          repoURL: https://git.example.com/app.git
          directory: app
          runs-on: bash
          commitSHA: ${{ inputs.target || 'main' }}
    flow-called3:
      on:
        workflow_call:
          inputs:
            text:
              required: true
            flag:
              type: boolean
              default: true
            count:
              type: number
            target:
              type: choice
              options:
                - test
                - live
            list:
              default: "[1,2]"
            file:
              type: artifact
          outputs:
            value:
              value: ${{ jobs.a.outputs.value }}
            result:
              from: jobs.a.artifacts.file-1
      jobs:
        a:
          runs-on: bash
          env:
            LEVEL: job-${{ run.attempt }}
          outputs:
            value: ${{ steps.script3.outputs.value }}
            list: "[]"
          steps:
            - id: gate1
              suspend:
                outputs:
                  ok:
                    options:
                      - yes
                      - no
                    default: yes
            - id: script2
              timeout: 6500ms
              artifacts:
                - from: inputs.file
                  path: script2-input
              run: |-
                sim output saw flow-called3/a/script2,"${LEVEL}",${{ (run.scheduled-date || 'manual') }},${{ inputs.target }},${{ job.attempt }},${{ job.status }},${{ steps.gate1.outputs.ok }},${{ steps.gate1.outputs.ok || 'none' }},${{ steps.gate1.conclusion }},${{ run.commit }}
                sim artifact file-1
                sim output value script2-${{ job.status }}
            - id: script3
              if: (success() || failure()) && inputs.flag && steps.gate1.outcome == 'success'
              run: |-
                sim output saw flow-called3/a/script3,"${LEVEL}",${{ inputs.count }},${{ inputs.target }},${{ steps.gate1.outputs.ok }},${{ steps.script2.outputs.value || 'none' }},${{ run.commit }}
                sim artifact file-1
                sim output value script3-${{ inputs.count }}
                sim fails-if ${{ run.attempt == 1 }}
        b:
          if: always()
          runs-on: bash
          timeout: 1500ms
          outputs:
            value: ${{ steps.script1.outputs.value }}
          steps:
            - id: cache1
              uses: actions/setup-node@v4
            - id: script1
              artifacts:
                - from: inputs.file
                  path: script1-input
              run: |-
                sim output saw flow-called3/b/script1,"${LEVEL}",${{ run.attempt }},${{ job.attempt }}
                sim output value script1-${{ (run.scheduled-date || 'manual') }}
                sim lasts 5000
                sim fails-if ${{ run.attempt == 1 }}
          source: none
      source:
        git:
          repoURL: https://git.example.com/app.git
          directory: app
          runs-on: bash
          commitSHA: late
    flow-called1:
      inputs:
        text:
          required: true
        flag:
          type: boolean
          default: true
        count:
          type: number
        target:
          type: choice
          options:
            - test
            - live
        list:
          default: "[1,2]"
        file:
          type: artifact
      outputs:
        value:
          value: ${{ jobs.a.outputs.value }}
        result:
          from: jobs.b.artifacts.result
      jobs:
        a:
          retry:
            attempts: 2
            backoff: 2s
          uses: flow-called2
          with:
            text: ${{ inputs.text }}
            file:
              from: inputs.file
        b:
          needs:
            - a
          uses: flow-called3
          with:
            text: ${{ needs.a.result }}
            list: "[2]"
            file:
              from: inputs.file
      source:
        path: source-of-flow-called1
        install:
          language: python
          file: app/pyproject.toml
          groups:
            - dev
          extras:
            - plots
    flow:
      inputs:
        text:
          required: true
        flag:
          type: boolean
          default: true
        count:
          type: number
        target:
          type: choice
          options:
            - test
            - live
        list:
          default: "[1,2]"
      outputs:
        value:
          value: ${{ jobs.a.outputs.value }}
      jobs:
        a:
          strategy:
            matrix:
              size: ${{ fromJSON(inputs.list) }}
              include:
                - size: 4
            allow-empty: true
            fail-fast: true
          uses: flow-called1
          with:
            flag: true
            count: 1
            target: test
            list: "[1,2,3]"
            text: ${{ (run.scheduled-date || 'manual') }}
        b:
          retry:
            attempts: 3
            backoff: 2s
            reasons:
              - ExitNonZero
          runs-on: bash
          timeout: 2500ms
          outputs:
            value: ${{ steps.gate2.outputs.ok }}
          steps:
            - id: script1
              run: |-
                sim output saw flow/b/script1,"${LEVEL}",${{ run.commit }}
                sim env LEVEL file-${{ inputs.text }}
                sim lasts 400000
                sim exits 3
            - id: gate2
              if: always()
              suspend:
                outputs:
                  ok:
                    options:
                      - yes
                      - no
                    default: no
                duration: 5s
      source:
        git:
          repoURL: https://git.example.com/app.git
          directory: app
          runs-on: bash
          commitSHA: late
  run:
    workflowRef:
      name: flow
    inputs:
      text: red
      list: "[2]"
    scheduledTime: 2026-03-01T00:30:00+01:00
attempts:
  - answers:
      gate1: yes
      gate2: reject
      gate3: reject
    actions:
      - action: Stop
        atMs: 700
  - retry:
      inputs:
        text: red
        target: live
        list: "[2]"
      nodeFieldSelector: name=a
      restartSuccessful: true
    answers:
      gate1: reject
      gate2: yes
      gate3: yes
    actions: []
continuations:
  - edits:
      - path: workflows/flow/jobs/b
      - path: run/inputs/flag
        to: false
      - path: run/inputs/count
        to: 2
    reuse: {}
    attempts:
      - actions:
          - atMs: 0
            action: Stop
        answers:
          gate1: reject
          gate2: yes
          gate3: no
