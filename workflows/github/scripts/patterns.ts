import { bash } from "./bash.ts";

/**
 * Patterns of files by the rules of `@actions/glob`, one in a line: a later one wins, `!` takes away, `#` is a comment.
 *
 * - `gh_patterns TEXT` prints them as absolute ones, with `+` or `!` before each.
 * - `gh_match TEXT [files]` prints what they match, each with a NUL behind it; with `files` the files below a directory in its place.
 */
export const patterns = bash`
gh_patterns() {
  local one sign
  while IFS=$' \t\r' read -r one; do
    case $one in "" | "#"*) continue;; "!"*) sign="!" one=\${one#!};; *) sign=+;; esac
    case $one in "~" | "~"/*) one=$HOME\${one#"~"};; /*) ;; *) one=$GITHUB_WORKSPACE/$one;; esac
    one=$one/; while [[ $one == */./* || $one == *//* ]]; do one=\${one//\/.\//\/}; one=\${one//\/\//\/}; done
    printf '%s%s\n' "$sign" "\${one%/}"
  done <<< "$1"
}
gh_match() (
  shopt -s globstar nullglob dotglob; IFS=""; declare -A signs
  while read -r pattern; do
    for one in \${pattern:1} \${2:+\${pattern:1}/**}; do
      if [ -z "\${2-}" ] || [ -f "$one" ]; then [ ! -e "$one" ] || signs[\${one%/}]=\${pattern::1}
      elif [ -L "$one" ]; then while read -r -d "" file; do signs[$file]=\${pattern::1}; done < <(find -L "$one" -type f -print0); fi
    done
  done < <(gh_patterns "$1")
  for one in "\${!signs[@]}"; do [ "\${signs[$one]}" != + ] || printf '%s\0' "$one"; done | LC_ALL=C sort -z
)
`;

/** `gh_hash 'A|B'` is `hashFiles`: the SHA-256 of the SHA-256 of each file; nothing where there is none. */
export const hashFiles = bash`${patterns}
gh_hash() {
  local bytes
  bytes=$(gh_match "\${1//|/$'\n'}" files | xargs -0 -r sha256sum | sed -E 's/^\\?(.{64}).*/\1/; s/../\\x&/g' | tr -d '\n')
  [ -z "$bytes" ] || printf %b "$bytes" | sha256sum | cut -c 1-64
}
`;
