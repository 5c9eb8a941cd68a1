# Shared by push-images.sh, load-images.sh and install.sh (sourced). These scripts must work with bash 3.2, which macOS ships.

root=$(cd -P "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
operand=
arch=

# The tag includes the commit, because Kubernetes does not replace Pods whose image name is unchanged.
tag=$(sed -n 's/^appVersion: *//p' "$root/charts/kruntimes/Chart.yaml")
if [ -e "$root/.git" ] && commit=$(git -C "$root" rev-parse HEAD 2>/dev/null); then tag=$tag-${commit:0:8}; fi

fail() {
  printf 'error: ' >&2
  printf '%s\n' "$@" >&2
  exit 1
}

usage_error() {
  printf 'error: %s\nFor usage, run: %s --help\n' "$1" "$0" >&2
  exit 2
}

step() { printf '\n==> %s\n' "$1"; }

# parse_arguments ARGUMENT...: sets $operand, $tag and $arch, and calls `set_option NAME VALUE` for every other option.
parse_arguments() {
  while [ $# -gt 0 ]; do
    case $1 in
      -h | --help) usage && exit ;;
      --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
      -*)
        case $1 in
          --tag) tag=${2:-} ;;
          --arch) arch=${2:-} ;;
          *) set_option "$1" "${2:-}" || usage_error "unknown option $1" ;;
        esac
        [[ ${2:--} != -* ]] || usage_error "$1 requires a value"
        shift 2
        ;;
      *)
        [ -z "$operand" ] || usage_error "unexpected argument \"$1\""
        operand=$1
        shift
        ;;
    esac
  done
  [[ $tag =~ ^[a-zA-Z0-9_][a-zA-Z0-9._-]*$ ]] || usage_error "--tag \"$tag\" may contain only letters, digits, \".\", \"_\" and \"-\""
  [[ $arch =~ ^(amd64|arm64)?$ ]] || usage_error "--arch must be amd64 or arm64, not \"$arch\""
}

# Sets $registry from the operand.
parse_registry() {
  registry=${operand%/}
  [ -n "$registry" ] || usage_error "specify your registry, such as registry.example.com/platform"
  [[ $registry =~ ^[a-zA-Z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$ ]] ||
    usage_error "\"$registry\" is not a registry; use a host and an optional lowercase path, such as registry.example.com/platform"
}
