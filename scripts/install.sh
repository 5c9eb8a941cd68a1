#!/usr/bin/env bash
set -euo pipefail
. "$(dirname "$0")/install/common.sh"
. "$root/scripts/install/failed-revision.sh"
. "$root/scripts/install/summary.sh"

usage() {
  cat <<EOF
Usage: $0 REGISTRY [OPTION...]

Installs the kruntimes platform, Runtimes for Bash, Python and Node.js, and an artifact store with Helm, and checks them with a
workflow. If the releases exist, this command upgrades them and keeps their values.

The Runtimes scale with demand, up to 64 Pods each, and a job can request 8 CPUs and 32 GiB. To change that, set the values under
autoscaling with --runtimes-values.

A first installation deletes finished runs after 30 days, or when their namespace has 20000 newer objects. To change these limits,
set retention.maxAge and retention.maxObjects with --platform-values. Artifacts expire after 7 days, so that the store's 10 GiB
are enough for 400 MiB a day, less any Git commits. To change that, set artifacts.artifactRetention and artifacts.size with
--runtimes-values.

REGISTRY is the registry that you passed to push-images.sh, or "localhost" for the images of load-images.sh.

To add the Runtime ubuntu-latest for GitHub workflows, pass --runtimes-values charts/kruntimes-runtimes/values-ci.yaml.

Options:
  -n, --namespace NAME       namespace of the Runtimes and the store (default: the context's namespace)
  --context NAME             kubeconfig context to use (default: the current context)
  --tag TAG                  tag of the images (default: $tag)
  --arch ARCH                only run Pods on amd64 or on arm64 nodes
  --platform-values FILE     values for the kruntimes chart (repeatable)
  --runtimes-values FILE     values for the kruntimes-runtimes chart (repeatable)
  --platform-release NAME    name of the platform's Helm release (default: kruntimes)
  --platform-namespace NAME  namespace of the platform (default: kruntimes)
  --timeout DURATION         how long to wait for each step (default: 10m)
EOF
}

namespace=
context=
platform_release=kruntimes
platform_namespace=kruntimes
timeout=10m
# Standard input provides the values that delete data. It comes first, so that the user's files override it.
platform=("$root/charts/kruntimes" --values -)
runtimes=("$root/charts/kruntimes-runtimes" --values -)
set_option() {
  [[ $1 != --*-values ]] || [ -f "$2" ] || usage_error "$1: \"$2\" is not a file"
  case $1 in
    -n | --namespace) namespace=$2 ;;
    --context) context=$2 ;;
    --platform-values) platform+=(--values "$2") ;;
    --runtimes-values) runtimes+=(--values "$2") ;;
    --platform-release) platform_release=$2 ;;
    --platform-namespace) platform_namespace=$2 ;;
    --timeout) timeout=$2 ;;
    *) return 1 ;;
  esac
}
parse_arguments "$@"
parse_registry

for program in helm kubectl; do command -v $program >/dev/null || fail "$program is not installed, or is not in your PATH."; done
upgrade_help=$(helm upgrade --help)
[[ $upgrade_help = *--reset-then-reuse-values* ]] || fail "Helm $(helm version --short) is too old. Install Helm 3.14 or later."

upgrade=(upgrade --install --create-namespace --reset-then-reuse-values --wait --timeout "$timeout")
rollback=(--timeout "$timeout")
# Helm 4's server-side apply fails halfway on a field that kubectl or an autoscaler has changed, and forcing it would undo the change.
[[ $upgrade_help != *--server-side* ]] || { upgrade+=(--server-side=false) && rollback+=(--server-side=false); }

# The context is fixed now, so that switching it in another terminal does not affect the remaining steps.
context=${context:-$(kubectl config current-context)} || fail "no cluster is selected. Set KUBECONFIG, or pass --context."
kubectl() { command kubectl --context "$context" "$@"; }
helm() { command helm --kube-context "$context" "$@"; }
namespace=${namespace:-$(kubectl config view --minify --output 'jsonpath={..namespace}')}
namespace=${namespace:-default}

platform+=(--set-string "image.repository=$registry/kruntimes,image.tag=$tag")
runtimes+=(--set-string "imageRegistry=$registry,imageTag=$tag")
if [ -n "$arch" ]; then
  selector="nodeSelector.kubernetes\\.io/arch=$arch"
  runtimes+=(--set "$selector")
  for component in scheduler controller webhook runExtensionAPI console gateway receiver; do platform+=(--set "$component.$selector"); done
fi

# Without this check, the store's volume would stay pending until the timeout. Reads the release's values from standard input.
check_storage() {
  local manifests
  manifests=$(helm template runtimes "${runtimes[@]}" --kube-version 1.32.0)
  [[ $manifests = *"kind: PersistentVolumeClaim"* && $manifests != *storageClassName:* ]] || return 0
  [[ $(kubectl get storageclasses 2>/dev/null) != *"(default)"* ]] || return 0
  [ -z "$(kubectl get persistentvolumes --output name)" ] || return 0
  fail "the artifact store needs a volume, but the cluster has no default StorageClass." \
    "Set artifacts.storageClassName in a file, and pass the file with --runtimes-values." \
    "To have no store, set artifacts.included.enabled to false instead."
}

# unready_runtimes NAMESPACE: prints why each Runtime of the release is not ready.
unready_runtimes() {
  kubectl get runtimes.kruntimes.io --namespace "$1" --selector app.kubernetes.io/instance=runtimes --output go-template='
    {{- range .items}}
      {{- $ready := false}}
      {{- range .status.conditions}}{{if and (eq .type "Ready") (eq .status "True")}}{{$ready = true}}{{end}}{{end}}
      {{- if not $ready}}
        {{- printf "Runtime %q is not ready.\n" .metadata.name}}
        {{- range .status.conditions}}
          {{- if and (eq .type "Progressing" "Degraded") .message}}{{printf "  %s=%s: %s\n" .type .status .message}}{{end}}
        {{- end}}
      {{- end}}
    {{- end}}'
}

# fail_in NAMESPACE MESSAGE: shows why the Pods of a namespace do not start, and exits.
fail_in() {
  kubectl get pods,persistentvolumeclaims --namespace "$1" >&2 || true
  unready_runtimes "$1" 2>/dev/null | grep . >&2 ||
    kubectl events --types Warning --namespace "$1" | tail -n 10 >&2 || true
  fail "$2" "Fix the problem that is shown above, and run this command again. \"krt doctor\" can suggest a fix."
}

# install_release NAMESPACE RELEASE HELM-ARGUMENT...
install_release() {
  helm "${upgrade[@]}" --namespace "$@" >/dev/null ||
    fail_in "$1" "could not install the Helm release \"$2\" in namespace $1."
}

# An agent that is two releases old can delete data that it does not know. See api/runtimes/agent-version.ts.
oldest_agent=10 oldest_release=0.6.0
old_pods=$(kubectl get pods --all-namespaces --selector kruntimes.io/runtime --no-headers \
  --output 'custom-columns=NAMESPACE:.metadata.namespace,NAME:.metadata.name,VERSION:.metadata.annotations.kruntimes\.io/agent-version' |
  awk -v oldest=$oldest_agent '$3 + 0 < oldest && ++count <= 10 { print "  " $1 "/" $2 }')
[ -z "$old_pods" ] || fail "some Runtime Pods are from a release before $oldest_release, and an upgrade cannot skip a release:" "$old_pods" \
  "Upgrade one release at a time up to $oldest_release, wait until these Pods are deleted, and run this command again."

existing=$(helm list --namespace "$namespace" --deployed --failed --pending --short --filter '^runtimes$')
first_runtimes_values=
if [ -z "$existing" ]; then
  # The store has 10 GiB. Caches, installations and failed jobs use up to 2 GiB each and logs 1 GiB, which leaves 3 GiB for Git
  # commits and for the artifacts of 7 days.
  first_runtimes_values='artifacts: { artifactRetention: 168h, logBudgetBytes: 1073741824 }'
  check_storage <<<"$first_runtimes_values"
else
  helm get values runtimes --namespace "$namespace" --output yaml | check_storage
fi

# An uninstalled release leaves its CRDs and runs behind. A new retention must not delete those runs either.
existing_platform=$(helm list --namespace "$platform_namespace" --deployed --failed --pending --short --filter "^$platform_release\$")
existing_runs=$(kubectl get customresourcedefinitions runs.kruntimes.io --ignore-not-found --output name)
if [ -n "$existing_runs" ] && [ -z "$existing_platform" ]; then
  existing_runs=$(kubectl get runs.kruntimes.io,workflowruns.kruntimes.io --all-namespaces --output name)
  existing_runs+=$(kubectl get batches.kruntimes.io --all-namespaces --output name 2>/dev/null || true)
fi
first_platform_values=
[ -n "$existing_platform$existing_runs" ] || first_platform_values='retention: { maxAge: 720h, maxObjects: 20000, runsPerWorkflow: 10 }'

step "Installing the platform in namespace $platform_namespace (context $context, image $registry/kruntimes:$tag)"
install_release "$platform_namespace" "$platform_release" "${platform[@]}" <<<"$first_platform_values"
# Helm does not wait for APIServices.
kubectl wait apiservices --selector app.kubernetes.io/part-of=kruntimes --for condition=Available --timeout "$timeout" >/dev/null ||
  fail_in "$platform_namespace" "the API server cannot reach the run-extension-api on port 8443."

step "Installing the Runtimes in namespace $namespace"
undo_failed_revision "$namespace" runtimes "${rollback[@]}" || fail_in "$namespace" "could not undo the failed upgrade of the Runtimes."
install_release "$namespace" runtimes "${runtimes[@]}" <<<"$first_runtimes_values"
# Helm 3 does not wait for custom resources. After one timeout, kubectl reports a timeout for all remaining Runtimes, even ready ones.
kubectl wait runtimes.kruntimes.io --namespace "$namespace" --selector app.kubernetes.io/instance=runtimes \
  --for condition=Ready --timeout "$timeout" 2>&1 >/dev/null | sed '/timed out waiting/d; /context deadline/d' >&2 ||
  fail_in "$namespace" "not all Runtimes became ready within $timeout."

if [[ $(helm get hooks runtimes --namespace "$namespace") = *"name: runtimes-test"* ]]; then
  step "Running a test workflow"
  code=0
  helm test runtimes --namespace "$namespace" --timeout "$timeout" >/dev/null || code=$?
  kubectl logs runtimes-test --namespace "$namespace" || true
  [ $code = 0 ] || fail_in "$namespace" "the test workflow failed."
  kubectl delete pods,workflowruns.kruntimes.io --namespace "$namespace" \
    --selector app.kubernetes.io/instance=runtimes,app.kubernetes.io/name=test >/dev/null
else
  step "Skipping the test workflow, because the value test.runtime does not name an enabled Runtime"
fi

retention=$(helm get manifest "$platform_release" --namespace "$platform_namespace" |
  sed -n 's/.*--retention-max-age=\([0-9hms]*\).*/retention.maxAge=\1/p; s/.*--retention-max-objects=\([0-9]*\).*/retention.maxObjects=\1/p' | xargs)
if [ -n "$retention" ]; then
  step "Finished runs are deleted automatically ($retention). To change the limits, use --platform-values."
else
  step "Finished runs are kept until you delete them. To limit them, set retention.maxAge and retention.maxObjects with --platform-values."
fi

helm get manifest runtimes --namespace "$namespace" | describe_store | while read -r line; do step "$line"; done

step "kruntimes is ready in namespace $namespace"
