# Continues each failed job at its failed step, in the same workspace. The earlier steps do not run again.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Retry
  retry:
    fromFailedStep: true
