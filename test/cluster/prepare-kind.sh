#!/usr/bin/env bash
# Prepares a single-node kind cluster for the e2e tests. KIND_CLUSTER_NAME selects the cluster.
set -euo pipefail
"$(dirname "$0")/../../scripts/load-images.sh" kind --tag test --image platform --image bash --image python

# The tests claim ReadWriteMany volumes, which kind's provisioner creates only in a directory that is declared as shared.
storage() { kubectl --context "kind-${KIND_CLUSTER_NAME:-kind}" --namespace local-path-storage "$@"; }
storage patch configmap local-path-config --patch '{"data": {"config.json": "{\"sharedFileSystemPath\": \"/var/local-path-provisioner\"}"}}'
storage rollout restart deployment local-path-provisioner
storage rollout status deployment local-path-provisioner --timeout 2m
