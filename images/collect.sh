#!/bin/sh
# Collects the files of the kruntimes image below DIRECTORY: the kruntimes files, and only the Debian files that they need.
# - usr/lib/kruntimes has what the injector copies, apart from the program: tini, Node with its own loader and libraries, and the
# launcher.
# - The rest is git, ssh, sh and cat for the agent, the CA certificates, and all of their libraries.
# Usage: collect.sh BUILD-FILES DIRECTORY
set -eu
files=$1
image=$2
ours=$image/usr/lib/kruntimes

# Reproduce Debian's merged /usr, because the loader's path begins with /lib64.
mkdir -p "$image/usr/bin" "$image/usr/lib" "$image/usr/lib64" "$ours/lib"
for name in bin lib lib64; do ln -s "usr/$name" "$image/$name"; done

# needed FILE...: prints the real paths below /usr of the programs' shared libraries and loader.
needed() {
  ldd "$@" | sed -nE 's/^\s+(\S+ => )?(\/\S+) \(0x.*/\2/p' | sort -u | while read -r library; do
    echo "$(realpath "$(dirname "$library")")/$(basename "$library")"
  done | sort -u
}

# keep FILE...: copies programs and their dependencies to the paths that they have in Debian.
keep() {
  for file in "$@" $(needed "$@"); do
    [ -e "$image$file" ] && continue
    mkdir -p "$image$(dirname "$file")"
    cp -L "$file" "$image$file"
  done
}

cp "$files/node" "$ours/node"
strip "$ours/node" # 126 MB become 108
cp /usr/bin/tini-static "$ours/tini"
gcc -Os -static -s -Wall -Wextra -Werror -I "$files" -o "$ours/kruntimes" "$files/launcher.c"
for library in $(needed "$ours/node" "$files/terminal.node"); do
  case $library in
    */ld-linux*) cp -L "$library" "$ours/lib/ld.so" ;;
    *) cp -L "$library" "$ours/lib/$(basename "$library")" ;;
  esac
done
chmod -R a+rX,go-w "$ours"

keep $(needed "$ours/node") /usr/bin/git /usr/lib/git-core/git-remote-http /usr/bin/ssh /usr/bin/dash /usr/bin/cat
ln -s dash "$image/usr/bin/sh"
ln -s git-remote-http "$image/usr/lib/git-core/git-remote-https"
mkdir -p "$image/etc/ssl/certs"
cp -L /etc/ssl/certs/ca-certificates.crt "$image/etc/ssl/certs/"
# ssh fails for a user without a name, and a Pod can run as any user.
keep "/usr/lib/$(uname -m)-linux-gnu/libnss_unknown.so.2"

# Record which packages these files come from, where scanners look in images without a package manager. Debian has moved its
# libraries below /usr, but its file lists still have the old paths.
status=$image/var/lib/dpkg/status.d
mkdir -p "$status"
{
  echo ca-certificates # its list of authorities is made when it is installed
  for file in $(needed "$ours/node") /usr/bin/tini-static $(cd "$image" && find usr -type f -printf '/%p\n'); do
    dpkg-query -S "$file" "${file#/usr}" 2>/dev/null | sed -n 's/^\([^ ]*\): .*/\1/p'
  done
} | sort -u | while read -r package; do
  dpkg-query -s "$package" >"$status/${package%%:*}"
done
cp -L /etc/os-release "$image/etc/os-release"

printf 'passwd: files unknown\nhosts: files dns\n' >"$image/etc/nsswitch.conf"
printf 'root:x:0:0:root:/:/sbin/nologin\nkruntimes:x:65532:65532:kruntimes:/tmp:/sbin/nologin\n' >"$image/etc/passwd"
printf 'root:x:0:\nkruntimes:x:65532:\n' >"$image/etc/group"
mkdir -m 1777 "$image/tmp"
