# Controls who can use each workspace. Members of the group `developers` can create Runs. The user `ann` can use the workspace
# `reports`, and members of the group `release` can use every workspace. If any other developer creates a Run that refers to a
# workspace, the Run is rejected.
#
# This example uses Kubernetes RBAC, so it does not work on a local cluster:
#
#   kubectl apply -n my-team -f examples/workspace-permissions
#   kubectl delete -n my-team run report
#   kubectl create -n my-team -f examples/workspace-permissions/run.yaml --as=ann --as-group=developers
apiVersion: kruntimes.io/v1alpha1
kind: PersistentWorkspace
metadata:
  name: reports
spec:
  runtime: bash
  mode: RuntimePodLocal
  ttlSecondsAfterUnused: 3600
---
apiVersion: kruntimes.io/v1alpha1
kind: PersistentWorkspace
metadata:
  name: releases
spec:
  runtime: bash
  mode: RuntimePodLocal
---
# Allows creating, reading and deleting Runs. It does not grant access to any workspace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: run-author
rules:
  - apiGroups: [kruntimes.io]
    resources: [runs]
    verbs: [create, get, list, watch, delete]
---
# Allows using the workspace `reports`.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: use-reports
rules:
  - apiGroups: [kruntimes.io]
    resources: [persistentworkspaces/use]
    verbs: [use]
    resourceNames: [reports]
---
# Allows using every workspace in the namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: use-all-workspaces
rules:
  - apiGroups: [kruntimes.io]
    resources: [persistentworkspaces/use]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: developers-run
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: run-author }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: developers }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ann-uses-reports
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: use-reports }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: User, name: ann }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: release-uses-all
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: use-all-workspaces }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: release }
