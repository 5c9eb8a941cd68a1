import { bash } from "./bash.ts";
import { patterns } from "./patterns.ts";

/** `actions/upload-artifact`. As there, paths begin behind the directory that all patterns have in common before their first wildcard. */
export const upload = bash`${patterns}
case $NAME in "" | . | .. | */*) echo "::error::an artifact cannot be called \"$NAME\""; exit 1;; esac
root="" plain=()
while IFS= read -r pattern; do
  [ "\${pattern::1}" = + ] || continue
  one=\${pattern:1}
  if [[ $one == *[*?[]* || -f $one ]]; then one=\${one%%[*?[]*}; one=\${one%/*}; fi
  plain+=("$one/"); root=\${root:-$one/}
  until [[ $one/ == "$root"* ]]; do root=\${root%/*/}/; done
done < <(gh_patterns "$FILES")
list=()
while IFS= read -r -d "" file; do
  for one in "\${plain[@]}"; do
    if [[ $file == "$one"* && ($HIDDEN == true || /\${file#"$one"} != */.*) ]]; then list+=("\${file#"$root"}"); break; fi
  done
done < <(gh_match "$FILES" files)
if [ \${#list[@]} -eq 0 ]; then
  echo "No files were found with the provided path: $FILES"
  [ "$IF_NONE" != error ]; exit
fi
to=$KRUNTIME_ARTIFACTS_DIR/$NAME; mkdir -p "$to"
printf '%s\0' "\${list[@]}" | tar -C "$root" --null -chf - --hard-dereference -T - | tar -C "$to" -xf -
echo "Artifact $NAME: \${#list[@]} files"
`;

/** `actions/download-artifact`, of those that the agent has put below STAGED, in a directory for each job. */
export const download = bash`
cd "$GITHUB_WORKSPACE"; shopt -s nullglob dotglob extglob
case $TO in "~" | "~"/*) TO=$HOME\${TO#"~"};; esac
mkdir -p -- "\${TO:-.}"; TO=$(cd -- "\${TO:-.}" && pwd)
wanted=\${PATTERN:-*}; count=0
while [[ $wanted =~ ^(.*)\{([^{}]*)\}(.*)$ ]]; do wanted="\${BASH_REMATCH[1]}@(\${BASH_REMATCH[2]//,/|})\${BASH_REMATCH[3]}"; done
[ "\${wanted::1}" != '!' ] || wanted="!(\${wanted:1})"
for one in "\${STAGED:?}"/*/*; do
  if [ -n "$NAME" ]; then [ "\${one##*/}" = "$NAME" ]; else [[ \${one##*/} == $wanted ]]; fi || continue
  to=$TO; [ -n "$NAME" ] || [ "$MERGE" = true ] || to=$TO/\${one##*/}
  [ ! -d "$one" ] || one=$one/.
  mkdir -p "$to"; cp -a "$one" "$to"; echo "Artifact in $to"; count=$((count + 1))
done
rm -rf "$STAGED"
[ "$count" -gt 0 ] || [ -z "$NAME" ] || { echo "::error::Artifact not found for name: $NAME" >&2; exit 1; }
echo "download-path=$TO" >> "$GITHUB_OUTPUT"
`;
