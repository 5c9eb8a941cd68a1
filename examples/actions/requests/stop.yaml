# Cancels the running steps. Cleanup jobs, such as jobs with `if: always()`, still run.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Stop
  stop: { message: wrong branch }
