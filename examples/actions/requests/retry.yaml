# Restarts a finished WorkflowRun. The `deploy` job and the jobs that depend on it run again, even if they succeeded.
# To run every job again, select `type=Job`.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Retry
  retry:
    nodeFieldSelector: job=deploy
    restartSuccessful: true
