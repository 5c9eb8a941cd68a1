/** `actions/cache`. An entry is SCOPE-HASH.tar, with its key beside it; as on GitHub it is found only for the same repository and `path`. */
import { bash } from "./bash.ts";
import { patterns } from "./patterns.ts";

/** Every job has another workspace and another HOME, so paths are kept without these. */
const common = bash`${patterns}
cd "$GITHUB_WORKSPACE"; shopt -s nullglob
digest() { printf %s "$1" | sha256sum | cut -c 1-32; }
paths=$(gh_patterns "$FILES"); paths=\${paths//"$HOME"/HOME}
scope=$RUNNER_CACHE/$(digest "\${GITHUB_REPOSITORY:-$RUNNER_SOURCE} \${paths//"$GITHUB_WORKSPACE"/.}")
[ -n "$KEY" ] || { echo "::error::a cache needs a key"; exit 1; }
entry=$scope-$(digest "$KEY")
`;

export const restore = bash`${common}
echo "cache-primary-key=$KEY" >> "$GITHUB_OUTPUT"
[ -n "$RUNNER_CACHE" ] || { echo "::warning::nothing is restored: the Runtime has no RUNNER_CACHE"; [ "$MUST" != true ]; exit; }
printf %s "$KEY" > "$HOME/.cache-key-$ID"
hit=""
while read -r key && [ -z "$hit" ]; do
  [ -n "$key" ] || continue
  for one in "$scope"-*.tar; do
    one=\${one%.tar}; its=$(cat "$one.key" 2> /dev/null) || continue
    if [ "$its" = "$key" ]; then hit=$one matched=$its; break; fi
    if [[ $its == "$key"* && (-z $hit || $one.key -nt $hit.key) ]]; then hit=$one matched=$its; fi
  done
done <<< "$KEY"$'\n'"$RESTORE"
[ -n "$hit" ] || { echo "Cache not found for $KEY"; [ "$MUST" != true ]; exit; }
[ "$LOOK" = true ] || tar -xPf "$hit.tar" --transform "s,^~/,$HOME/,"
touch -c "$hit.tar"; echo "Cache restored from $matched"
[ "$hit" = "$entry" ] && exact=true || exact=false
printf '%s\n' "cache-hit=$exact" "cache-matched-key=$matched" >> "$GITHUB_OUTPUT"
`;

export const save = bash`${common}
[ -n "$RUNNER_CACHE" ] || exit 0
[ ! -f "$entry.tar" ] || { echo "Cache $KEY is there already"; exit 0; }
mapfile -d "" -t found < <(gh_match "$FILES")
[ \${#found[@]} -gt 0 ] || { echo "There is nothing to keep for $KEY"; exit 0; }
part=$entry.$KRUNTIME_RUN_UID; trap 'rm -f "$part"' EXIT
mkdir -p "$RUNNER_CACHE" && printf '%s\0' "\${found[@]}" | tar -cPf "$part" --transform "s,^$HOME/,~/,;s,^$GITHUB_WORKSPACE,.,S" --null -T - ||
  { echo "::warning::the cache $KEY could not be saved"; exit 0; }
printf %s "$KEY" > "$entry.key"; mv "$part" "$entry.tar"; echo "Cache saved: $KEY"
# The least used go when all together are too large: 10 GiB, as on GitHub.
for oldest in $(ls -tr "$RUNNER_CACHE" | grep '[.]tar$'); do
  [ "$(du -sm "$RUNNER_CACHE" | cut -f 1)" -gt "\${RUNNER_CACHE_MIB:-10240}" ] || break; rm -f "$RUNNER_CACHE/\${oldest%.tar}".{tar,key}
done
`;

/** At the end of the job, under the key as it was when the step looked for it. */
export const saveRestored = `KEY=$(cat "$HOME/.cache-key-$ID" 2> /dev/null) || exit 0\n${save}`;
