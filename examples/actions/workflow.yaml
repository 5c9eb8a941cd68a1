# A WorkflowRun that you can suspend, resume, approve, stop, terminate, retry and skip. Its `approve` step is a gate, which waits for
# an answer. If nobody answers within five seconds, the gate opens and uses its default value:
#
#   npx --no -- krt local run examples/actions --follow
#
# On a cluster, you control the run by creating WorkflowActions. Each file in requests/ contains one WorkflowAction, and
# docs/concepts/workflow-actions.md explains them. To give yourself more time to answer, increase the `duration` of the gate:
#
#   kubectl apply -f examples/actions
#   kubectl create -f examples/actions/requests/approve.yaml
#   kubectl get kwfa
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: bash
spec:
  template:
    spec:
      containers:
        - name: runtime
          image: docker.io/library/debian:bookworm-slim
---
apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: rollout
spec:
  inputs:
    suite: { default: quick }
  jobs:
    build:
      runs-on: bash
      outputs: { version: "1.0" }
      steps:
        - name: build
          run: sleep 1; echo built
        # Any other suite fails, so that you can try a Retry and a Skip on a failed job.
        - name: test
          run: test "${{ inputs.suite }}" = quick
    deploy:
      needs: [build]
      runs-on: bash
      steps:
        - name: approve
          suspend:
            message: Which environment do you want to deploy to?
            duration: 5s
            outputs:
              environment: { default: staging, options: [staging, production] }
        - name: deploy
          run: echo "deployed to ${{ steps.approve.outputs.environment }}"
    tidy:
      needs: [deploy]
      # This job also runs after a Stop, but not after a Terminate.
      if: always()
      # It reverses no other job, so a Retry can keep the result of `build`.
      undoes: []
      runs-on: bash
      steps:
        - name: tidy
          run: echo "tidied up"
---
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowRun
metadata:
  name: rollout
spec:
  workflowRef: { name: rollout }
