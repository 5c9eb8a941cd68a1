#!/usr/bin/env bash
# Usage: nginx.sh GATEWAY_URL PORT
# Runs Debian's nginx on 127.0.0.1 in front of a gateway until this script gets SIGTERM. It uses the packaged nginx.conf, and
# replaces only the sites and the paths of files. The gateway is available below three paths:
#   /             default settings
#   /documented/  the settings from docs/reference/gateway.md
#   /impatient/   a load balancer whose timeout is shorter than a poll
set -euo pipefail
gateway=$1 port=$2
PATH=$PATH:/usr/sbin
command -v nginx >/dev/null || { echo "A test needs the program nginx. To install it, run: scripts/setup.sh nginx-light" >&2; exit 1; }

work=$(mktemp -d)
trap "rm -rf -- ${work@Q}" EXIT
chmod 755 "$work" # started by root, the workers run as www-data

sed -e '/modules-enabled\|conf\.d/d' \
  -e "s#/run/nginx.pid#$work/pid#; s#/var/log/nginx#$work#; s#/etc/nginx/sites-enabled/\*#$work/site.conf#" \
  /etc/nginx/nginx.conf >"$work/nginx.conf"
{
  for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path $work/$kind;"; done
  echo "server { listen 127.0.0.1:$port;"
  echo "location / { proxy_pass $gateway; }"
  echo "location /impatient/ { proxy_pass $gateway/; proxy_read_timeout 1s; }"
  sed -n '/^location \/ {$/,/^}$/p' "$(dirname "$0")/../../docs/reference/gateway.md" |
    sed "s#^location /#&documented/#; s#https://GATEWAY#$gateway/#"
  echo "}"
} >"$work/site.conf"

nginx -c "$work/nginx.conf" -g 'daemon off;' &
nginx=$!
trap 'kill "$nginx"; wait "$nginx"' TERM INT
wait "$nginx"
