#!/usr/bin/env bash
# Gives this machine's running cluster what the installation page assumes.
#
#   install-cluster.sh prepare  removes kruntimes and its CRDs, adds two nodes, NetworkPolicy enforcement, a default StorageClass
#                               with ReadWriteOnce volumes and an empty registry, and prints shell commands that set the environment
#   install-cluster.sh prepare-single-node
#                               does the same without the nodes, the enforcement and the registry
#   install-cluster.sh store-image  only loads the image of the included store, also as localhost/kruntimes-store:test, and
#                               prints its name
#   install-cluster.sh restore  removes all of that, and everything that was installed in the meantime
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/settings.sh"
. "$here/processes.sh"
. "$here/images.sh"
. "$here/extra-nodes.sh"

directory=$state/install
registry=127.0.0.1:15000
debian=localhost/kruntimes-base/debian:bookworm
versitygw=localhost/kruntimes-base/versitygw:$versitygw_version
helm4_version=4.2.0
helm4=$cache/helm-$helm4_version
storage_class=kruntimes-test-local

# Deletes the namespaces with Runtimes first, because only a running platform removes finalizers.
remove_kruntimes() {
  local name namespace namespaces
  namespaces=$(kube get runtimes,pvc -A -o 'jsonpath={.items[*].metadata.namespace}' 2>/dev/null | xargs -n1 | sort -u) || true
  for namespace in $namespaces; do
    [ "$namespace" = default ] || kube delete namespace "$namespace" --ignore-not-found --timeout=10m
  done
  "$bin/helm" --kubeconfig "$kubeconfig" uninstall runtimes --namespace default --ignore-not-found
  kube delete pvc --namespace default --selector app.kubernetes.io/part-of=kruntimes
  kube delete crd --selector app.kubernetes.io/part-of=kruntimes --timeout=3m
  for name in kruntimes "$test_release"; do
    "$bin/helm" --kubeconfig "$kubeconfig" uninstall "$name" --namespace "$name" --ignore-not-found --wait
  done
  kube delete namespace kruntimes --ignore-not-found --wait=false
}

# Each node has a separate loopback interface, so each node runs a registry. They share one directory.
start_registry() {
  start registry docker-registry serve "$directory/registry.yaml"
  until_ok 30 "the registry of $node listens" grep -q 'listening on' "$logs/registry.log"
}

# A local volume belongs to one node and honours fsGroup, like a cloud disk.
create_volumes() {
  local name
  kube apply -f - <<EOF
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: $storage_class
  labels: {storage: $storage_class}
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
EOF
  for name in node{1,2,3}-{a,b}; do
    mkdir -p "$directory/volumes/$name"
    kube apply -f - <<EOF
apiVersion: v1
kind: PersistentVolume
metadata: {name: $storage_class-$name, labels: {storage: $storage_class}}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: $storage_class
  local: {path: $directory/volumes/$name}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [${name%-*}]}]}]
EOF
  done
}

prepare_single_node() {
  "$here/build.sh" versitygw
  has_image "$debian" || "$here/build-images.sh"
  restore
  build_store_image
  printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n' "$image_store" "$image_run" >"$directory/storage.conf"
  create_volumes
}

prepare() {
  local name
  "$here/../../scripts/setup.sh" --check docker-registry
  [ -x "$helm4/bin/helm" ] ||
    micromamba create --quiet --yes --prefix "$helm4" --override-channels --channel conda-forge "kubernetes-helm=$helm4_version"
  prepare_single_node
  echo "{version: 0.1, http: {addr: '$registry'}, storage: {filesystem: {rootdirectory: $directory/registry}}}" >"$directory/registry.yaml"
  "$here/nodes.sh" join
  start_registry
  for name in $extra_nodes; do on_node "$name" start_registry; done
}

print_environment() {
  cat <<EOF
export KUBECONFIG="$kubeconfig" PATH="$bin:\$PATH" HELM4_BIN="$helm4/bin" REGISTRY=$registry/platform
export CONTAINERS_STORAGE_CONF="$directory/storage.conf" BUILDAH_ISOLATION=chroot
export BUILD_FLAGS="--builder buildah --arch $(dpkg --print-architecture) --build-arg DEBIAN=$debian --build-arg VERSITYGW=$versitygw${PIP_CERT:+ --ca-file $PIP_CERT}"
EOF
}

restore() {
  local name
  remove_kruntimes
  kube delete storageclasses,persistentvolumes --selector "storage=$storage_class" --timeout=1m
  # Otherwise, a node would not pull a rebuilt image that has the same tag.
  forget_images
  for name in $extra_nodes; do [ ! -e "$nodes_joined" ] || on_node "$name" forget_images; done
  "$here/nodes.sh" leave
  rm -rf "$directory"
}

build_store_image() {
  mkdir -p "$directory"
  # The tests use no public registry, so the same version of versitygw on Debian replaces its official image.
  printf 'FROM %s\nCOPY versitygw /usr/local/bin/\n' "$debian" >"$directory/versitygw.Dockerfile"
  build_image "$versitygw" "$directory/versitygw.Dockerfile" "$bin"
}

forget_images() {
  local name
  for name in $(ctr_ images ls -q | grep -E "^($registry/|import-|localhost/kruntimes[a-z-]*:[0-9.]+-)"); do ctr_ images rm "$name" >/dev/null; done
}

! foreign_cluster || die "install-cluster.sh changes only the cluster of this machine; unset KUBECONFIG"
hold_cluster
pid_of apiserver >/dev/null || die "The cluster is not running. Start it with: npm run cluster:up"
case "$*" in
  prepare) prepare >&2; print_environment ;;
  prepare-single-node) prepare_single_node >&2; print_environment ;;
  store-image)
    build_store_image >&2
    import_image "$versitygw" >&2
    ctr_ images tag --force "$versitygw" localhost/kruntimes-store:test >&2
    echo "$versitygw"
    ;;
  restore) restore >&2 ;;
  *) die "usage: install-cluster.sh prepare | prepare-single-node | store-image | restore" ;;
esac
