#!/bin/sh
# usage: copy-programs.sh DIRECTORY PROGRAM...
#
# Creates a root with these programs and their linked libraries.
set -eu
root=$1
shift
for program in "$@"; do
  for file in "$program" $(ldd "$program" 2>/dev/null | sed -nE 's/^\s+(\S+ => )?(\/\S+) \(0x.*/\2/p'); do
    mkdir -p "$root$(dirname "$file")"
    cp -L "$file" "$root$file"
  done
done
