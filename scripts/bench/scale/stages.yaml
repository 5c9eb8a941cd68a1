# Tells kwok to write the status of each node and Pod once. With its default stages, kwok keeps rewriting them, which takes
# more CPU time than everything that the benchmark measures.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: start-node }
spec:
  resourceRef: { apiGroup: v1, kind: Node }
  selector:
    matchExpressions: [{ key: .status.phase, operator: NotIn, values: [Running] }]
  next:
    statusTemplate: |
      phase: Running
      conditions: [{ type: Ready, status: "True" }]
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: { name: start-pod }
spec:
  resourceRef: { apiGroup: v1, kind: Pod }
  selector:
    matchExpressions: [{ key: .status.phase, operator: In, values: [Pending] }]
  next:
    statusTemplate: |
      {{ $time := .metadata.creationTimestamp | Quote }}
      phase: Running
      startTime: {{ $time }}
      conditions: [{ type: Ready, status: "True", lastTransitionTime: {{ $time }} }]
      initContainerStatuses:
      {{ range .spec.initContainers }}
      - { name: {{ .name }}, image: {{ .image }}, ready: true, restartCount: 0, state: { running: { startedAt: {{ $time }} } } }
      {{ end }}
      containerStatuses:
      {{ range .spec.containers }}
      - { name: {{ .name }}, image: {{ .image }}, ready: true, restartCount: 0, state: { running: { startedAt: {{ $time }} } } }
      {{ end }}
