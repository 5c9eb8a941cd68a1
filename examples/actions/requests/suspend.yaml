# Suspends the WorkflowRun. Running steps continue, but no new steps start.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Suspend
