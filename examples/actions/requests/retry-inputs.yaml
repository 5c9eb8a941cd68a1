# Changes the input `suite`. The jobs that use it run again, and so do the jobs that depend on them.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Retry
  retry:
    inputs: { suite: full }
