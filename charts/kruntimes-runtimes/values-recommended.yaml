# Recommended values for a new release, which scripts/install.sh uses. They are not the defaults, because an upgrade must not add a
# volume, a Runtime or larger resource requests to an existing release.
artifacts:
  included:
    enabled: true

# Where the kernel allows it, Runs that share a Pod cannot read or delete each other's files.
confinement: BestEffort

# Each Runtime requests the disk space that its workspace can use. GKE Autopilot also uses the request as the limit.
runtimes:
  bash:
    resources:
      requests: { cpu: 100m, ephemeral-storage: 5Gi }
    workspace:
      emptyDir: { sizeLimit: 5Gi }
  python:
    resources:
      requests: { cpu: 100m, ephemeral-storage: 5Gi }
    workspace:
      emptyDir: { sizeLimit: 5Gi }
  node:
    image: { repository: kruntimes/node }
    interpreter: node
    replicas: 1
    runs: 4
    resources:
      requests: { cpu: 100m, memory: 512Mi, ephemeral-storage: 5Gi }
      limits: { memory: 4Gi }
    workspace:
      emptyDir: { sizeLimit: 5Gi }
