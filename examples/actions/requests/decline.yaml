# Fails the `deploy/approve` gate with a message. The WorkflowRun handles this like any other failed step.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Stop
  stop:
    nodeFieldSelector: name=deploy/approve
    message: not on a Friday
