# Resumes a suspended WorkflowRun. Any gates that are waiting open with their default values.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Resume
