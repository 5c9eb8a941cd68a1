# Continues a finished WorkflowRun after its failed `build` job, as if that job had succeeded.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Skip
  skip:
    nodeFieldSelector: name=build
    # Every output that the job declares needs a value.
    outputParameters: { version: "1.1" }
    message: built and tested by hand
    # These options work as in retry-failed.yaml.
    ignoreCleanup: false
    ignoreContinuation: false
