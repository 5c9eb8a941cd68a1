# Cancels the running steps, and skips the cleanup jobs.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Terminate
