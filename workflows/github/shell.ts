/** What a runner of GitHub gives the steps of a job, as a file that each of them reads first. Bash, as the scripts themselves. */

import { podPaths } from "#api/pod-layout.ts";
import { bash } from "./scripts/bash.ts";
import { hashFiles } from "./scripts/patterns.ts";

/** Where a Pod has our Node. */
const own = podPaths.executor;

/** Where the steps of a job keep what they hand each other; HOME is that of the job. */
const home = '"$HOME/.github"';

/** Once for the job: variables of the runner, beside those that the agent gives every step. */
const runner = `GH=$HOME/.github; mkdir -p "$GH/temp" "$GH/tools"; echo "{}" > "$GH/event.json"; touch "$GITHUB_PATH"
printf '%s\\n' GITHUB_ACTIONS=true RUNNER_OS=Linux "RUNNER_ARCH=$([ "$HOSTTYPE" = aarch64 ] && echo ARM64 || echo X64)" "GITHUB_JOB=$JOB" "RUNNER_WORKSPACE=$PWD" "RUNNER_TEMP=$GH/temp" "RUNNER_TOOL_CACHE=$GH/tools" \\
  "GITHUB_EVENT_PATH=$GH/event.json" "GITHUB_STATE=$GH/state" >> "$GITHUB_ENV"
[ -n "\${RUSTUP_HOME-}" ] || [ ! -d "\${RUNNER_USER_HOME-}/.rustup" ] || echo "RUSTUP_HOME=$RUNNER_USER_HOME/.rustup" >> "$GITHUB_ENV"
`;

/** RUNNER_ACTION is where the action of the step is: in the checkout, on this machine, or in a repository. */
const begin = `
GH=$HOME/.github; : >> "$GITHUB_STEP_SUMMARY"; : >> "$GITHUB_OUTPUT"
case \${RUNNER_ACTION-} in
  "") ;;
  ./*) export GITHUB_ACTION_PATH=$GITHUB_WORKSPACE/$RUNNER_ACTION;;
  /*) export GITHUB_ACTION_PATH=$RUNNER_ACTION;;
  *) [[ $RUNNER_ACTION =~ ^([^/]+/[^/@]+)([^@]*)@(.+)$ ]]; gh_found=$GH/actions/\${BASH_REMATCH[1]}/\${BASH_REMATCH[3]}
    export GITHUB_ACTION_PATH=$gh_found\${BASH_REMATCH[2]}
    [ -f "$gh_found/.git/index" ] || { git init -q "$gh_found"; git -C "$gh_found" fetch -q --depth 1 -- "$GITHUB_SERVER_URL/\${BASH_REMATCH[1]}" "\${BASH_REMATCH[3]}"; git -C "$gh_found" checkout -q FETCH_HEAD; };;
esac
gh_node() {
  if [ -z "\${RUNNER_NODE-}" ] && [ -x ${own}/node ]; then ${own}/lib/ld.so --library-path ${own}/lib ${own}/node "$@"; else "\${RUNNER_NODE:-node}" "$@"; fi
}
`;

/** Fills in what only this machine knows, in variables that came with the step; `~/` at the start of a word is among that. */
const markers = bash`
for gh_name in $(compgen -e); do
  gh_value=\${!gh_name} gh_words=""
  case $gh_value in text$'\037'* | glob$'\037'*) gh_words=1;; esac
  case $gh_value in *"$gh_prefix"*@* | *$'\037'"~/"*) ;; *) continue;; esac
  for gh_marker in "\${gh_markers[@]}"; do gh_found=$gh_prefix$gh_marker@; while [[ $gh_value == *"$gh_found"* ]]; do
    gh_key=\${gh_marker#*:}
    if [[ $gh_marker == var:* ]]; then gh_new=\${!gh_key-}; else gh_new=$(gh_hash "$gh_key"); fi
    # Several words of a script are several words here, too, and none is none.
    if [ -n "$gh_words" ] && [ -z "\${gh_new//[[:space:]]/}" ]; then
      gh_alone=$'\037'$gh_found$'\037'
      case $gh_value in *"$gh_alone"*) gh_value=\${gh_value%%"$gh_alone"*}$'\037'\${gh_value#*"$gh_alone"}; continue;; esac
    fi
    [ -z "$gh_words" ] || { read -r -d "" -a gh_list <<< "$gh_new" || true; printf -v gh_new "%s\037" "\${gh_list[@]}"; gh_new=\${gh_new%$'\037'}; }
    gh_value=\${gh_value%%"$gh_found"*}\${gh_new//"$gh_prefix"/@}\${gh_value#*"$gh_found"}
  done; done
  [ -z "$gh_words" ] || gh_value=\${gh_value//$'\037'"~/"/$'\037'"$HOME/"}
  export "$gh_name=$gh_value"
  [ -n "$gh_words" ] || continue
  declare -n gh_array=\${gh_name}_W; IFS=$'\037'; set -f; gh_array=(\${gh_value#*$'\037'}); set +f; unset IFS; unset -n gh_array
done
unset gh_prefix gh_marker gh_markers gh_name gh_value gh_found gh_key gh_new gh_words gh_list gh_alone
`;

/** `gh_put NAME VALUE` prints an entry of $GITHUB_OUTPUT or $GITHUB_ENV. It ends with the UID of the Run, which no earlier value can hold. */
const put = bash`
gh_put() { printf '%s<<%s\n%s\n%s\n' "$1" "$KRUNTIME_RUN_UID" "$2" "$KRUNTIME_RUN_UID"; }
`;

/** After `gh_set_output`, `echo "::set-output name=A::B"` writes an output: GitHub has deprecated that, and still does it. */
const setOutput = bash`
gh_set_output() {
  echo() {
    [[ $* =~ ^::set-output\ name=([^:]+)::(.*)$ ]] || { builtin echo "$@"; return; }
    local value=\${BASH_REMATCH[2]//%0A/$'\n'}; value=\${value//%0D/$'\r'}
    gh_put "\${BASH_REMATCH[1]}" "\${value//%25/%}" >> "$GITHUB_OUTPUT"
  }
}
`;

/** For values that a script calculates with, or takes as a command or a condition: any other text would be code there. */
export const checks = bash`
gh_number() { [[ $1 =~ ^[[:space:]]*-?[0-9]*[[:space:]]*$ ]] || { echo "::error::the script calculates with \"$1\", which is no whole number" >&2; exit 1; }; }
gh_command() { [[ -z $2 || ($2 != *"|"* && "|$1|" == *"|$2|"*) ]] || { echo "::error::\"$2\" would be the command, and the workflow only writes $1" >&2; exit 1; }; }
gh_truth() { case $1 in true | false) "$1";; *) echo "::error::the script takes \"$1\" as a condition, which is neither true nor false" >&2; exit 1;; esac; }
`;

/** The file `job.sh`. */
const jobScript = [begin, hashFiles, put, checks, setOutput, markers].join("").trimStart();

/** The first step of a job: writes the file, for a job with these markers. @param placed variables with one, which are filled in for all steps */
export function setUp(known: readonly string[], placed: readonly string[]): string {
  const list = known.map((one) => `'${one.replaceAll("'", "'\\''")}'`).join(" ");
  const filled = placed.map((name) => `gh_put ${name} "$${name}" >> "$GITHUB_ENV"\n`).join("");
  const prefix = `echo "gh_prefix=@krt-$WORKFLOW_RUN_UID$WORKFLOW_RUN_UID-" > ${home}/job.sh\n`;
  return `${runner}${prefix}cat >> ${home}/job.sh <<'END OF JOB'\ngh_markers=(${list})\n${jobScript}END OF JOB\n${filled && prelude()}${filled}`;
}

/**
 * What stands before a script, on its first line: errors keep their line numbers.
 *
 * @param directory as it is written, perhaps with expressions
 */
export function prelude(directory?: string): string {
  const change = directory === undefined ? "" : `cd "$GITHUB_WORKSPACE"; cd "${directory}"; `;
  return `. "$HOME/.github/job.sh"; ${change}`;
}

/** Something that a step is to look up for the expressions of the next one. */
export interface Question {
  readonly kind: "var" | "hash";
  readonly name: string;
}

/** The script of a step that looks things up: each is an output, `value-0` and so on. */
export function lookUp(questions: readonly Question[]): string {
  const lines = questions.map(({ kind, name }, index) => {
    const value = kind === "var" ? `"\${${name}-}"` : `"$(gh_hash '${name.replaceAll("'", "")}')"`;
    return `gh_put value-${index} ${value} >> "$GITHUB_OUTPUT"`;
  });
  return `${prelude()}${lines.join("\n")}\n`;
}
