/** The actions that workflows use most, as scripts: what they do on a runner of GitHub, for a machine that is there already. */

/** A step in our words, without its name. */
export interface Scripted {
  readonly run: string;
  readonly env?: Readonly<Record<string, string>>;
  /** It needs the artifacts that its inputs name. */
  readonly downloads?: true;
  /** Runs at the end of the job, as the `post` of an action. */
  readonly after?: { readonly run: string; readonly env?: Readonly<Record<string, string>>; readonly if: string };
}

/** `with` of the step, translated. */
export type With = Readonly<Record<string, string>>;

const checkout = String.raw`
cd "$GITHUB_WORKSPACE"; mkdir -p "$TO"; cd "$TO"
if [ -n "$REPOSITORY" ] && [ "$REPOSITORY" != "${"$"}{GITHUB_REPOSITORY-}" ]; then from=${"$"}{GITHUB_SERVER_URL:-https://github.com}/$REPOSITORY; else from=$RUNNER_SOURCE; fi
[ -n "$from" ] || { echo "there is nothing to check out: write with.repository, or set RUNNER_SOURCE to an address that git reads" >&2; exit 1; }
git init -q 2>/dev/null
git config --global --add safe.directory "*"
if [ "$from" != "$RUNNER_SOURCE" ] || [ -n "$REF" ]; then
  git fetch -q --tags "$from" "${"$"}{REF:-HEAD}"
  git checkout -q -f --detach FETCH_HEAD
elif [ ! -d "$from" ]; then
  git fetch -q --tags "$from" "${"$"}{GITHUB_SHA:-HEAD}"; git checkout -q -f --detach FETCH_HEAD
elif git -C "$from" rev-parse -q --verify HEAD > /dev/null 2>&1; then
  git fetch -q "$from" "+refs/heads/*:refs/remotes/origin/*" "+refs/tags/*:refs/tags/*" HEAD
  branch=$(git -C "$from" symbolic-ref -q --short HEAD || true)
  if [ -n "$branch" ]; then git checkout -q -f -B "$branch" FETCH_HEAD; else git checkout -q -f --detach FETCH_HEAD; fi
  url=$(git -C "$from" remote get-url origin 2> /dev/null || true)
  git remote get-url origin > /dev/null 2>&1 || git remote add origin "${"$"}{url:-$from}"
  # What is not committed yet goes with it: files that changed, that are new and not ignored, and that are gone.
  git -C "$from" ls-files -z --deleted | xargs -0 -r rm -f --
  (cd "$from" && git ls-files -z --modified --others --exclude-standard | while IFS= read -r -d "" file; do
    [ ! -e "$file" ] && [ ! -L "$file" ] || printf "%s\0" "$file"; done | tar --null -cf - -T -) | tar -xf -
else
  (cd "$from" && tar -cf - --exclude=./.git .) | tar -xf -
fi
case $SUBMODULES in true) git submodule update -q --init;; recursive) git submodule update -q --init --recursive;; esac
echo "ref=$(git symbolic-ref -q --short HEAD || true)" >> "$GITHUB_OUTPUT"
echo "commit=$(git rev-parse -q --verify HEAD || true)" >> "$GITHUB_OUTPUT"
`;

const upload = String.raw`
cd "$GITHUB_WORKSPACE"; shopt -s globstar nullglob; [ "$HIDDEN" != true ] || shopt -s dotglob
list=() except=()
while IFS= read -r pattern; do
  pattern=${"$"}{pattern#"${"$"}{pattern%%[![:space:]]*}"}; pattern=${"$"}{pattern%"${"$"}{pattern##*[![:space:]]}"}
  case $pattern in "") continue;; "!"*) except+=("${"$"}{pattern#!}"); continue;; "~"/*) pattern=$HOME/${"$"}{pattern#"~"/};; esac
  IFS=""; found=($pattern); unset IFS
  for one in "${"$"}{found[@]}"; do [ ! -e "$one" ] || list+=("$one"); done
done <<< "$FILES"
if [ ${"$"}{#list[@]} -eq 0 ]; then
  echo "No files were found with the provided path: $FILES"
  [ "$IF_NONE" != error ] || exit 1
  exit 0
fi
to=$KRUNTIME_ARTIFACTS_DIR/$NAME; mkdir -p "$to"
if [ ${"$"}{#list[@]} -eq 1 ] && [ -d "$list" ]; then root=${"$"}{list%/}/
else
  # The common directory of all paths is left out, as the action does.
  root=$(printf "%s\n" "${"$"}{list[@]}" | sed -e 's,/*$,,' -e 's,[^/]*$,,' | sort | sed -n '1p;$p' | awk 'NR==1{a=$0} {b=$0} END{while (a != "" && index(b, a) != 1) {sub(/[^\/]*\/$/, "", a)} print a}')
fi
find -L "${"$"}{list[@]}" -type f -print0 | while IFS= read -r -d "" file; do
  for one in "${"$"}{except[@]}"; do one=${"$"}{one//\*\*\//*}; [[ $file != $one && $file != ${"$"}{one%/}/* ]] || continue 2; done
  file=${"$"}{file#"$root"}; [[ $HIDDEN != true && /$file == */.[!./]* ]] || printf "%s\0" "$file"
done | tar -C "${"$"}{root:-.}" --null -chf - --hard-dereference -T - | tar -C "$to" -xf -
echo "Artifact $NAME: $(find "$to" -type f | wc -l) files"
`;

const download = `
cd "$GITHUB_WORKSPACE"
for one in $STAGED; do
  to=$TO; [ "$SEVERAL" != true ] || to=$TO/$(cat "$one.name" 2> /dev/null || basename "$one")
  mkdir -p "$to"; cp -a "$one"/. "$to"; echo "Artifact in $to"
done
rm -rf .github-artifacts
echo "download-path=$PWD/$TO" >> "$GITHUB_OUTPUT"
`;

const restore = `
cd "$GITHUB_WORKSPACE"; hit=""
[ -n "$RUNNER_CACHE" ] || { echo "::warning::nothing is restored: the Runtime has no RUNNER_CACHE"; [ "$MUST" != true ]; exit; }
mkdir -p "$RUNNER_CACHE"; name() { printf "%s" "$1" | sed 's,[^A-Za-z0-9._-],_,g' | cut -c1-200; }
if [ -f "$RUNNER_CACHE/$(name "$KEY").tar" ]; then hit=$RUNNER_CACHE/$(name "$KEY").tar; echo "cache-hit=true" >> "$GITHUB_OUTPUT"
else
  echo "cache-hit=false" >> "$GITHUB_OUTPUT"
  while IFS= read -r key; do
    [ -n "$key" ] && [ -z "$hit" ] || continue
    hit=$(ls -t "$RUNNER_CACHE/$(name "$key")"*.tar 2> /dev/null | head -n 1 || true)
  done <<< "$RESTORE"
fi
if [ -n "$hit" ]; then tar -xPf "$hit" --transform "s,^~/,$HOME/,"; touch "$hit"; echo "Cache restored from $(basename "$hit" .tar)"; else echo "Cache not found for $KEY"; fi
[ -n "$hit" ] || [ "$MUST" != true ]
printf "%s" "$KEY" > "$HOME/.cache-key-$ID"
`;

const save = `
cd "$GITHUB_WORKSPACE"; [ -n "$RUNNER_CACHE" ] && [ -f "$HOME/.cache-key-$ID" ] || exit 0
mkdir -p "$RUNNER_CACHE"; key=$(cat "$HOME/.cache-key-$ID"); file=$RUNNER_CACHE/$(printf "%s" "$key" | sed 's,[^A-Za-z0-9._-],_,g' | cut -c1-200).tar
[ ! -f "$file" ] || { echo "Cache $key is there already"; exit 0; }
paths=(); shopt -s nullglob globstar
while IFS= read -r path; do
  case $path in "" | "!"*) continue;; "~"*) path=$HOME${"$"}{path#"~"};; esac
  IFS=""; for one in $path; do [ ! -e "$one" ] || paths+=("$one"); done; unset IFS
done <<< "$FILES"
[ ${"$"}{#paths[@]} -gt 0 ] || { echo "There is nothing to keep for $key"; exit 0; }
# Every job has another HOME.
tar -cPf "$file.$KRUNTIME_RUN_UID" --transform "s,^$HOME/,~/," "${"$"}{paths[@]}" && mv "$file.$KRUNTIME_RUN_UID" "$file" && echo "Cache saved: $key"
# The oldest go when all together are too large: 10 GiB, as on GitHub.
for oldest in $(ls -tr "$RUNNER_CACHE" | grep '[.]tar$'); do
  [ "$(du -sm "$RUNNER_CACHE" | cut -f 1)" -gt "${"$"}{RUNNER_CACHE_MIB:-10240}" ] || break; rm -f "$RUNNER_CACHE/$oldest"
done
`;

const tool = String.raw`
cd "$GITHUB_WORKSPACE"
[ -n "$VERSION" ] || [ ! -f "$VERSION_FILE" ] || VERSION=$(grep -Eo '[0-9]+(\.[0-9]+)*' "$VERSION_FILE" | head -n 1)
wanted=$(printf "%s" "$VERSION" | head -n 1 | grep -Eo '[0-9]+(\.[0-9]+)*' | head -n 1 || true)
version() { "$1" $VERSION_FLAG 2>&1 | grep -Eo '[0-9]+(\.[0-9]+)+' | head -n 1; }
fits() { case "$(version "$1")." in "$wanted".*) return 0;; *) return 1;; esac; }
found=""
for one in "$PROGRAM" "$PROGRAM$wanted" "$RUNNER_USER_HOME"/.nvm/versions/node/v"$wanted"*/bin/"$PROGRAM" "$RUNNER_USER_HOME"/.pyenv/versions/"$wanted"*/bin/"$PROGRAM" /opt/hostedtoolcache/*/"$wanted"*/x64/bin/"$PROGRAM" /usr/local/go"$wanted"*/bin/"$PROGRAM"; do
  command -v "$one" > /dev/null 2>&1 || continue
  if [ -z "$wanted" ] || fits "$one"; then found=$(command -v "$one"); break; fi
done
if [ -n "$found" ]; then
  bin=$HOME/.github/tools/$PROGRAM-$wanted; mkdir -p "$bin"
  # One that is called by its version is reached by its plain name too.
  if [ "$PROGRAM" = python3 ] && "$found" -m venv --without-pip --system-site-packages "$bin" 2> /dev/null; then
    # pip may install there, whatever the machine says of its own packages; that of the machine does it, which saves a minute.
    if "$bin/bin/python" -m pip --version > /dev/null 2>&1; then
      printf '#!/bin/sh\nexec "%s" -m pip "$@"\n' "$bin/bin/python" > "$bin/bin/pip"; chmod +x "$bin/bin/pip"; cp "$bin/bin/pip" "$bin/bin/pip3"
    else "$found" -m venv --system-site-packages "$bin"; fi
    echo "$bin/bin" >> "$GITHUB_PATH"
  else [ "$(basename "$found")" = "$PROGRAM" ] && dirname "$found" >> "$GITHUB_PATH" || { ln -sf "$found" "$bin/$PROGRAM"; echo "$bin" >> "$GITHUB_PATH"; }
  fi
  echo "$PROGRAM $(version "$found")"; echo "$PROGRAM-version=$(version "$found")" >> "$GITHUB_OUTPUT"
elif command -v "$PROGRAM" > /dev/null 2>&1; then
  echo "::warning::$PROGRAM $VERSION is not on this machine: the job goes on with $(version "$PROGRAM")"
  echo "$PROGRAM-version=$(version "$PROGRAM")" >> "$GITHUB_OUTPUT"
else
  echo "::error::there is no $PROGRAM on this machine: install it, or give the job a Runtime whose image has it"; exit 1
fi
`;

const program =
  (name: string, input: string, flag = "--version") =>
  (given: With): Scripted => ({
    run: tool,
    env: {
      PROGRAM: name,
      VERSION_FLAG: flag,
      VERSION: given[input] ?? "",
      VERSION_FILE: given[`${input}-file`] ?? "",
    },
  });

const cached = (given: With, id: string): Pick<Scripted, "run"> & { env: Record<string, string> } => ({
  run: restore,
  env: { KEY: given.key ?? "", RESTORE: given["restore-keys"] ?? "", MUST: given["fail-on-cache-miss"] ?? "", ID: id },
});

/** The actions that are built in, without their version. @param id of the step */
const builtIn: Readonly<Record<string, (given: With, id: string) => Scripted>> = {
  "actions/checkout": (given) => ({
    run: checkout,
    env: {
      TO: given.path ?? ".",
      REF: given.ref ?? "",
      REPOSITORY: given.repository ?? "",
      SUBMODULES: given.submodules ?? "",
    },
  }),
  "actions/upload-artifact": (given) => ({
    run: upload,
    env: {
      NAME: given.name ?? "artifact",
      FILES: given.path ?? "",
      IF_NONE: given["if-no-files-found"] ?? "warn",
      HIDDEN: given["include-hidden-files"] ?? "false",
    },
  }),
  "actions/download-artifact": (given) => ({
    run: download,
    downloads: true,
    env: {
      TO: given.path ?? ".",
      SEVERAL: given.name === undefined && given["merge-multiple"] !== "true" ? "true" : "false",
    },
  }),
  "actions/cache": (given, id) => ({
    ...cached(given, id),
    after: { run: save, env: { FILES: given.path ?? "", ID: id }, if: "success()" },
  }),
  "actions/cache/restore": cached,
  "actions/cache/save": (given, id) => ({
    run: `printf "%s" "$KEY" > "$HOME/.cache-key-$ID"\n${save}`,
    env: { KEY: given.key ?? "", FILES: given.path ?? "", ID: id },
  }),
  "actions/setup-node": program("node", "node-version"),
  "actions/setup-python": program("python3", "python-version"),
  "actions/setup-go": program("go", "go-version", "version"),
  "actions/setup-java": program("java", "java-version", "-version"),
  "ruby/setup-ruby": (given) => {
    const { run, env } = program("ruby", "ruby-version")(given);
    const gems = '[ "$GEMS" != true ] || { bundle config set --local path vendor/bundle; bundle install; }\n';
    return { run: run + gems, env: { ...env, GEMS: given["bundler-cache"] ?? "" } };
  },
  "dtolnay/rust-toolchain": program("cargo", "toolchain"),
  "actions-rs/toolchain": program("cargo", "toolchain"),
  "shivammathur/setup-php": program("php", "php-version"),
  "pnpm/action-setup": program("pnpm", "version"),
  "oven-sh/setup-bun": program("bun", "bun-version"),
  "denoland/setup-deno": program("deno", "deno-version"),
  "astral-sh/setup-uv": program("uv", "version"),
};

/** The script of an action that needs no source. @param uses with or without its version */
export function builtInOf(uses: string): (typeof builtIn)[string] | undefined {
  const name = uses.replace(/@.*$/, "");
  return Object.hasOwn(builtIn, name) ? builtIn[name] : undefined;
}

export const isBuiltIn = (uses: string): boolean => builtInOf(uses) !== undefined;

/** Inputs that only make an action quicker or smaller on GitHub, or ask for what is so anyway. */
const harmless =
  /^(fetch-depth|fetch-tags|persist-credentials|clean|show-progress|retention-days|compression-level|overwrite|cache|cache-dependency-path|check-latest|distribution|allow-prereleases|path|pattern|merge-multiple)$/;

/** Those of the inputs that the script of the action does not look at. */
export function ignoredInputs(uses: string, given: With): string[] {
  const read = new Set<PropertyKey>();
  builtInOf(uses)?.(new Proxy(given, { get: (target, name) => read.add(name) && Reflect.get(target, name) }), "");
  return Object.keys(given).filter((name) => !read.has(name) && !harmless.test(name));
}
