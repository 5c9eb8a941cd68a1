# What people can ask of a run that is there: suspend, resume, answer a gate, stop, terminate, retry. By itself the gate opens after
# five seconds, with its default:
#
#   npx --no -- krt local run examples/actions --follow
#
# On a cluster somebody is faster; each file of wishes/ is one WorkflowAction, and docs/actions.md tells more:
#
#   kubectl apply -f examples/actions
#   kubectl create -f examples/actions/wishes/approve.yaml
#   kubectl get workflowactions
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
kind: WorkflowRun
metadata:
  name: rollout
spec:
  jobs:
    build:
      runs-on: bash
      steps:
        - name: build
          run: sleep 1; echo built
    deploy:
      needs: [build]
      runs-on: bash
      steps:
        - name: approve
          suspend:
            message: Where is it to go?
            duration: 5s
            outputs:
              environment: { default: staging, options: [staging, production] }
        - name: deploy
          run: echo "deployed to ${{ steps.approve.outputs.environment }}"
    tidy:
      needs: [deploy]
      # After a Stop, too; not after a Terminate.
      if: always()
      runs-on: bash
      steps:
        - name: tidy
          run: echo "tidied up"
