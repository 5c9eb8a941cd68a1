import { bash } from "./bash.ts";

/** `actions/checkout`. RUNNER_SOURCE is the address of the repository, or on this machine the working tree. */
export const checkout = bash`
cd "$GITHUB_WORKSPACE"; mkdir -p -- "\${TO:-.}"; cd -- "\${TO:-.}"
if [ -n "$REPOSITORY" ] && [ "$REPOSITORY" != "\${GITHUB_REPOSITORY-}" ]; then from=\${GITHUB_SERVER_URL:-https://github.com}/$REPOSITORY; else from=$RUNNER_SOURCE; fi
[ -n "$from" ] || { echo "there is nothing to check out: write with.repository, or set RUNNER_SOURCE to an address that git reads" >&2; exit 1; }
git init -q 2> /dev/null
git config --global --add safe.directory "*"
git config remote.origin.url "$(git -C "$from" remote get-url origin 2> /dev/null || printf %s "$from")"
git config remote.origin.fetch "+refs/heads/*:refs/remotes/origin/*"
# FETCH_HEAD is what was named first.
take() {
  git fetch -q --tags --update-shallow -- "$from" "$1" "+refs/heads/*:refs/remotes/origin/*"
  local branch=\${2#refs/heads/}
  if git show-ref -q --verify "refs/remotes/origin/$branch"; then git checkout -q -f -B "$branch" FETCH_HEAD; else git checkout -q -f --detach FETCH_HEAD; fi
}
if [ "$from" != "$RUNNER_SOURCE" ] || [ -n "$REF" ]; then take "\${REF:-HEAD}" "$REF"
elif [ ! -d "$from" ]; then take "\${GITHUB_SHA:-\${GITHUB_REF:-HEAD}}" "\${GITHUB_REF-}"
elif git -C "$from" rev-parse -q --verify HEAD > /dev/null 2>&1; then
  take HEAD "$(git -C "$from" symbolic-ref -q HEAD || true)"
  # What is not committed yet goes with it, staged or not: files that are gone, that changed, and that are new and not ignored.
  changed() { git -C "$from" --no-optional-locks diff -z --name-only --no-renames --ignore-submodules "--diff-filter=$1" HEAD --; }
  changed D | xargs -0 -r rm -f --
  { changed d; git -C "$from" ls-files -z --others --exclude-standard; } | tar -C "$from" --null -cf - -T - | tar -xf -
else
  tar -C "$from" -cf - --exclude=./.git . | tar -xf -
fi
case $SUBMODULES in true) git submodule update -q --init;; recursive) git submodule update -q --init --recursive;; esac
echo "ref=$(git symbolic-ref -q --short HEAD || true)" >> "$GITHUB_OUTPUT"
echo "commit=$(git rev-parse -q --verify HEAD || true)" >> "$GITHUB_OUTPUT"
`;
