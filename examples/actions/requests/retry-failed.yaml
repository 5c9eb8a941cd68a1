# Runs the jobs that failed, were stopped or never ran. These options show their defaults, so you can omit `retry`.
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata:
  generateName: rollout-
spec:
  workflowRef: { name: rollout }
  action: Retry
  retry:
    # If true, a job with `batch` runs only its failed and unfinished items.
    failedItems: false
    # If true, finished work is kept even if a cleanup job without `undoes` has run after it.
    ignoreCleanup: false
    # If true, the Retry applies even if a later run has continued this run.
    ignoreContinuation: false
