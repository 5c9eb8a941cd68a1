# The build options that push-images.sh and load-images.sh share (sourced after common.sh).

builder=
images=
flags=()

build_usage() {
  cat <<EOF
  --tag TAG               tag of the images (default: $tag)
  --builder NAME          docker or buildah (default: docker if it has Buildx, otherwise buildah)
  --image NAME            only build this image: platform, bash, python, node, store, python-data or ci
                          (repeatable; default: all except python-data and ci)
  --build-arg NAME=VALUE  set a build argument, such as DEBIAN for a mirror of the base image (repeatable)
  --ca-file FILE          CA certificates for downloads, behind a proxy that inspects TLS
EOF
}

set_build_option() {
  case $1 in
    --builder) builder=$2 ;;
    --image) images="$images $2" ;;
    --build-arg) flags+=(--build-arg "$2") ;;
    --ca-file) flags+=(--secret "id=ca,src=$2") ;;
    *) return 1 ;;
  esac
}

# Validates the build options, and selects the default builder.
check_build_options() {
  local name
  for name in $images; do
    [ "$name" = platform ] || [ -e "$root/images/$name.Dockerfile" ] || usage_error "unknown image \"$name\""
  done
  if [ -z "$builder" ]; then
    if docker buildx version >/dev/null 2>&1; then builder=docker; else builder=buildah; fi
  fi
  [[ $builder =~ ^(docker|buildah)$ ]] || usage_error "--builder must be docker or buildah, not \"$builder\""
  command -v "$builder" >/dev/null || fail "$builder is not installed. Install Docker with the Buildx plugin, or buildah."
}

# for_each_image FUNCTION: calls `FUNCTION IMAGE BUILD-ARGUMENT...` for each selected image.
for_each_image() {
  local name image file
  for name in ${images:-store bash python node platform}; do
    image=$registry/kruntimes-$name:$tag file=images/$name.Dockerfile
    [ "$name" != platform ] || image=$registry/kruntimes:$tag file=Dockerfile
    "$1" "$image" --file "$root/$file" ${flags[@]+"${flags[@]}"} "$root"
  done
}

# print_install_command OPTION...
print_install_command() {
  [[ "$images " != *" ci "* ]] || set -- "$@" --runtimes-values "$root/charts/kruntimes-runtimes/values-ci.yaml"
  echo "$(dirname "$0")/install.sh" "$registry" --tag "$tag" "$@" --namespace NAMESPACE
}
