#!/usr/bin/env bash
# Installs the system packages that the tests need, with apt-get. No test installs one.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

usage="Usage: scripts/setup.sh [--check] [STAGE | PACKAGE]...
The stages are static, unit, integration, e2e and extended. Each includes the earlier ones, and the default is integration.
With --check, the script only reports what is missing."

stages=(static unit integration e2e extended)

# Each line has the first stage that needs a Debian package, the package, and a command that succeeds if it is not needed.
packages='static git has git
static python3 has python3
static python3-venv python3 -m ensurepip --version
unit curl has curl
unit jq has jq
unit openssl has openssl
unit procps has ps
integration chromium has chromium
integration chromium-headless-shell has_if_debian chromium-headless-shell
integration nginx-light has nginx
integration openssh-client has ssh
integration pgbouncer has pgbouncer
integration postgresql ls /usr/lib/postgresql/*/bin/initdb
integration python3-pip python3 -m pip --version
integration squid has squid
e2e buildah has buildah
e2e conntrack has conntrack
e2e containerd has containerd
e2e containernetworking-plugins ls /usr/lib/cni/bridge
e2e iproute2 has ip
e2e iptables has iptables
e2e mmdebstrap has mmdebstrap
e2e openssh-server has sshd
e2e runc has runc
extended docker-registry has docker-registry
extended fish has fish
extended gcc has gcc
extended libc6-dev ls /usr/include/errno.h
extended ipset has ipset
extended prometheus has prometheus
extended prometheus-alertmanager has prometheus-alertmanager
extended wget has wget
extended zsh has zsh'

has() { command -v "$1" >/dev/null; }

# For an optional program that other distributions do not package.
has_if_debian() { has "$1" || ! grep -qx ID=debian /etc/os-release; }

die() {
  printf '%s\n' "$@" >&2
  exit 1
}

# Installs packages without starting their services, because the tests run their own servers. Requires root.
install_packages() {
  local policy=/usr/sbin/policy-rc.d
  if [ ! -e "$policy" ]; then
    trap "rm -f '$policy'" EXIT
    printf '#!/bin/sh\nexit 101\n' >"$policy" && chmod +x "$policy"
  fi
  apt-get update -qq &&
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o DPkg::Lock::Timeout=200 --no-install-recommends "$@" >/dev/null
}

check_only=
wanted=
for argument in "$@"; do
  if [ "$argument" = --help ]; then
    echo "$usage"
    exit
  elif [ "$argument" = --check ]; then
    check_only=yes
  elif [[ " ${stages[*]} " = *" $argument "* ]]; then
    for stage in "${stages[@]}"; do
      wanted+=" $stage "
      [ "$stage" != "$argument" ] || break
    done
  else
    grep -qxF -- "$argument" <(cut -d ' ' -f 2 <<<"$packages") || die "Unknown stage or package \"$argument\"." "$usage"
    wanted+=" $argument "
  fi
done
wanted=${wanted:-" static unit integration "}

missing=()
while read -r stage package probe; do
  [[ $wanted = *" $stage "* || $wanted = *" $package "* ]] || continue
  $probe &>/dev/null || missing+=("$package")
done <<<"$packages"

# Debian 12 has no suitable package for these programs.
if [[ $wanted = *" integration "* ]]; then
  has go || has /usr/local/go/bin/go || echo "Install Go 1.21 or later (https://go.dev/dl). The tests build kubectl and an S3 server with it." >&2
  for program in micromamba rustup; do
    has $program || echo "A few tests need $program. Outside CI, they are skipped until you install it." >&2
  done
fi

[ ${#missing[@]} -gt 0 ] || exit 0
problem="These Debian packages are missing: ${missing[*]}."
has apt-get || die "$problem" "This system has no apt-get, so install their equivalents with your package manager."
[ -z "$check_only" ] || die "$problem" "To install them, run: scripts/setup.sh ${missing[*]}"
echo "Installing ${missing[*]}" >&2
if [ "$(id -u)" = 0 ]; then
  install_packages "${missing[@]}"
else
  has sudo || die "$problem" "Run this command as root: apt-get install ${missing[*]}"
  sudo bash -c "$(declare -f install_packages); install_packages ${missing[*]}"
fi
