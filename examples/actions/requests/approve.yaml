# Opens the `deploy/approve` gate, and sets its `environment` output to `production`.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Resume
  resume:
    nodeFieldSelector: name=deploy/approve
    outputParameters: { environment: production }
    message: checked on staging
