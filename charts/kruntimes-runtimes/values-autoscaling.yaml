# Lets the Runtimes scale with demand. Pass this file after values-recommended.yaml, as scripts/install.sh does for a new release.
# It is a separate file, because GitOps tools pass values-recommended.yaml in every upgrade, and an upgrade must not resize a pool.
autoscaling:
  enabled: true

# `replicas` is the number of Pods that an idle Runtime keeps. The Pods have the same size, so that each can make way for another.
# A small disk request lets a node hold many Pods. GKE Autopilot uses the request as the limit, so request 5Gi there.
runtimes:
  bash:
    replicas: 1
    runs: 4
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 1Gi }
      limits: { memory: 4Gi }
  python:
    replicas: 1
    runs: 4
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 1Gi }
  node:
    image: { repository: kruntimes/node }
    interpreter: node
    replicas: 0
    runs: 4
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 1Gi }
      limits: { memory: 4Gi }
    workspace:
      emptyDir: { sizeLimit: 5Gi }
