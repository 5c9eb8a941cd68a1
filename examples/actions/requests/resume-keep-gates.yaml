# Resumes a suspended WorkflowRun, but approves nothing. Any gates that are waiting continue to wait.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Resume
  resume:
    # To approve only the requests that you have reviewed, list each as `name=JOB/STEP,startTime=TIME`.
    requests: []
