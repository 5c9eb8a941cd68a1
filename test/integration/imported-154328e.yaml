apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata:
  name: ci
spec:
  name: CI
  inputs:
    who:
      type: string
      default: world
    github_ref_name:
      default: main
      description: github.ref_name of GitHub
    github_sha:
      default: ""
      description: github.sha of GitHub
    github_ref:
      default: refs/heads/main
      description: github.ref of GitHub
    github_ref_type:
      default: branch
      description: github.ref_type of GitHub
    github_head_ref:
      default: ""
      description: github.head_ref of GitHub
    github_base_ref:
      default: ""
      description: github.base_ref of GitHub
    github_repository:
      default: example/project
      description: github.repository of GitHub
    github_repository_owner:
      default: example
      description: github.repository_owner of GitHub
    github_event_name:
      default: push
      description: github.event_name of GitHub
    github_run_number:
      default: "1"
      description: github.run_number of GitHub
    github_actor:
      default: krt
      description: github.actor of GitHub
    github_server_url:
      default: https://git.example.com
      description: github.server_url of GitHub
    github_api_url:
      default: https://git.example.com/api/v3
      description: github.api_url of GitHub
    github_workflow:
      default: CI
      description: github.workflow of GitHub
  env:
    GITHUB_SHA: ${{ inputs.github_sha }}
    GITHUB_REF: ${{ inputs.github_ref }}
    GITHUB_REF_NAME: ${{ inputs.github_ref_name }}
    GITHUB_REF_TYPE: ${{ inputs.github_ref_type }}
    GITHUB_HEAD_REF: ${{ inputs.github_head_ref }}
    GITHUB_BASE_REF: ${{ inputs.github_base_ref }}
    GITHUB_REPOSITORY: ${{ inputs.github_repository }}
    GITHUB_REPOSITORY_OWNER: ${{ inputs.github_repository_owner }}
    GITHUB_EVENT_NAME: ${{ inputs.github_event_name }}
    GITHUB_RUN_NUMBER: ${{ inputs.github_run_number }}
    GITHUB_ACTOR: ${{ inputs.github_actor }}
    GITHUB_SERVER_URL: ${{ inputs.github_server_url }}
    GITHUB_API_URL: ${{ inputs.github_api_url }}
    GITHUB_WORKFLOW: ${{ inputs.github_workflow }}
    GITHUB_RUN_ID: ${{ run.uid }}
    GITHUB_RUN_ATTEMPT: ${{ run.attempt }}
    RUNNER_SOURCE: https://git.example.com/example/project.git
  jobs:
    build:
      runs-on: ubuntu-latest
      outputs:
        word: ${{ (steps.greet.outputs.word || '') }}
      steps:
        - name: set-up-job
          env:
            JOB: build
          run: |
            GH=$HOME/.github; mkdir -p "$GH/temp" "$GH/tools"; echo "{}" > "$GH/event.json"; touch "$GITHUB_PATH"
            printf '%s\n' GITHUB_ACTIONS=true RUNNER_OS=Linux "RUNNER_ARCH=$([ "$HOSTTYPE" = aarch64 ] && echo ARM64 || echo X64)" "GITHUB_JOB=$JOB" "RUNNER_WORKSPACE=$PWD" "RUNNER_TEMP=$GH/temp" "RUNNER_TOOL_CACHE=$GH/tools" \
              "GITHUB_EVENT_PATH=$GH/event.json" "GITHUB_STATE=$GH/state" >> "$GITHUB_ENV"
            [ -n "${RUSTUP_HOME-}" ] || [ ! -d "${RUNNER_USER_HOME-}/.rustup" ] || echo "RUSTUP_HOME=$RUNNER_USER_HOME/.rustup" >> "$GITHUB_ENV"
            cat > "$HOME/.github"/job.sh <<'END OF JOB'
            gh_markers=('@krt-var:RUNNER_TEMP@' '@krt-var:KIND@')
            GH=$HOME/.github; : >> "$GITHUB_STEP_SUMMARY"; : >> "$GITHUB_OUTPUT"
            case ${RUNNER_ACTION-} in
              "") ;;
              ./*) export GITHUB_ACTION_PATH=$GITHUB_WORKSPACE/$RUNNER_ACTION;;
              /*) export GITHUB_ACTION_PATH=$RUNNER_ACTION;;
              *) [[ $RUNNER_ACTION =~ ^([^/]+/[^/@]+)([^@]*)@(.+)$ ]]; gh_found=$GH/actions/${BASH_REMATCH[1]}/${BASH_REMATCH[3]}
                export GITHUB_ACTION_PATH=$gh_found${BASH_REMATCH[2]}
                [ -f "$gh_found/.git/index" ] || { git init -q "$gh_found"; git -C "$gh_found" fetch -q --depth 1 -- "$GITHUB_SERVER_URL/${BASH_REMATCH[1]}" "${BASH_REMATCH[3]}"; git -C "$gh_found" checkout -q FETCH_HEAD; };;
            esac
            gh_node() {
              if [ -z "${RUNNER_NODE-}" ] && [ -x /kruntimes/node ]; then /kruntimes/lib/ld.so --library-path /kruntimes/lib /kruntimes/node "$@"; else "${RUNNER_NODE:-node}" "$@"; fi
            }

            gh_patterns() {
              local one sign
              while IFS=$' \t\r' read -r one; do
                case $one in "" | "#"*) continue;; "!"*) sign="!" one=${one#!};; *) sign=+;; esac
                case $one in "~" | "~"/*) one=$HOME${one#"~"};; /*) ;; *) one=$GITHUB_WORKSPACE/$one;; esac
                one=$one/; while [[ $one == */./* || $one == *//* ]]; do one=${one//\/.\//\/}; one=${one//\/\//\/}; done
                printf '%s%s\n' "$sign" "${one%/}"
              done <<< "$1"
            }
            gh_match() (
              shopt -s globstar nullglob dotglob; IFS=""; declare -A signs
              while read -r pattern; do
                for one in ${pattern:1} ${2:+${pattern:1}/**}; do
                  if [ -z "${2-}" ] || [ -f "$one" ]; then [ ! -e "$one" ] || signs[${one%/}]=${pattern::1}
                  elif [ -L "$one" ]; then while read -r -d "" file; do signs[$file]=${pattern::1}; done < <(find -L "$one" -type f -print0); fi
                done
              done < <(gh_patterns "$1")
              for one in "${!signs[@]}"; do [ "${signs[$one]}" != + ] || printf '%s\0' "$one"; done | LC_ALL=C sort -z
            )

            gh_hash() {
              local bytes
              bytes=$(gh_match "${1//|/$'\n'}" files | xargs -0 -r sha256sum | sed -E 's/^\\?(.{64}).*/\1/; s/../\\x&/g' | tr -d '\n')
              [ -z "$bytes" ] || printf %b "$bytes" | sha256sum | cut -c 1-64
            }

            gh_put() { printf '%s<<%s\n%s\n%s\n' "$1" "$KRUNTIME_RUN_UID" "$2" "$KRUNTIME_RUN_UID"; }

            gh_number() { [[ $1 =~ ^[[:space:]]*-?[0-9]*[[:space:]]*$ ]] || { echo "::error::the script calculates with \"$1\", which is no whole number" >&2; exit 1; }; }
            gh_command() { [[ -z $2 || ($2 != *"|"* && "|$1|" == *"|$2|"*) ]] || { echo "::error::\"$2\" would be the command, and the workflow only writes $1" >&2; exit 1; }; }
            gh_truth() { case $1 in true | false) "$1";; *) echo "::error::the script takes \"$1\" as a condition, which is neither true nor false" >&2; exit 1;; esac; }

            gh_set_output() {
              echo() {
                [[ $* =~ ^::set-output\ name=([^:]+)::(.*)$ ]] || { builtin echo "$@"; return; }
                local value=${BASH_REMATCH[2]//%0A/$'\n'}; value=${value//%0D/$'\r'}
                gh_put "${BASH_REMATCH[1]}" "${value//%25/%}" >> "$GITHUB_OUTPUT"
              }
            }

            for gh_name in $(compgen -e); do
              gh_value=${!gh_name} gh_words=""
              case $gh_value in text$'\037'* | glob$'\037'*) gh_words=1;; esac
              case $gh_value in *@krt-var:*@* | *@krt-hash:*@* | *$'\037'"~/"*) ;; *) continue;; esac
              for gh_found in "${gh_markers[@]}"; do while [[ $gh_value == *"$gh_found"* && $gh_found =~ @krt-(var|hash):([^@]*)@ ]]; do
                gh_key=${BASH_REMATCH[2]}
                if [ "${BASH_REMATCH[1]}" = var ]; then gh_new=${!gh_key-}; else gh_new=$(gh_hash "$gh_key"); fi
                # Several words of a script are several words here, too, and none is none.
                if [ -n "$gh_words" ] && [ -z "${gh_new//[[:space:]]/}" ]; then
                  gh_alone=$'\037'$gh_found$'\037'
                  case $gh_value in *"$gh_alone"*) gh_value=${gh_value%%"$gh_alone"*}$'\037'${gh_value#*"$gh_alone"}; continue;; esac
                fi
                [ -z "$gh_words" ] || { read -r -d "" -a gh_list <<< "$gh_new" || true; printf -v gh_new "%s\037" "${gh_list[@]}"; gh_new=${gh_new%$'\037'}; }
                gh_value=${gh_value%%"$gh_found"*}${gh_new//@krt-/@}${gh_value#*"$gh_found"}
              done; done
              [ -z "$gh_words" ] || gh_value=${gh_value//$'\037'"~/"/$'\037'"$HOME/"}
              export "$gh_name=$gh_value"
              [ -n "$gh_words" ] || continue
              declare -n gh_array=${gh_name}_W; IFS=$'\037'; set -f; gh_array=(${gh_value#*$'\037'}); set +f; unset IFS; unset -n gh_array
            done
            unset gh_markers gh_name gh_value gh_found gh_key gh_new gh_words gh_list gh_alone
            END OF JOB
        - name: echo-KIND-stored-GITHUB_ENV-echo-content-file-txt
          run: . "$HOME/.github/job.sh"; echo "KIND=stored" >> "$GITHUB_ENV"; echo content > file.txt
        - name: begin-greet
          run: "true"
        - name: greet-say
          shell: bash
          run: . "$HOME/.github/job.sh"; echo "word=hello-${{ format('{0}', inputs.who) }}" >> "$GITHUB_OUTPUT"
          env:
            RUNNER_ACTION: ./.github/actions/greet
          if: always() && steps.begin-greet.outcome == 'success' && ((!cancelled() && !(false)) && (true))
        - name: greet
          shell: bash
          env:
            RUNNER_ACTION: ./.github/actions/greet
            OUTPUT_0: ${{ (steps.greet-say.outputs.word || '') }}
            FAILED: ${{ (steps.greet-say.outcome == 'failure') }}
          run: |
            . "$HOME/.github/job.sh"; gh_put 'word' "$OUTPUT_0" >> "$GITHUB_OUTPUT"
            [ "$FAILED" != true ] || { echo "a step of the action has failed" >&2; exit 1; }
          if: always() && steps.begin-greet.outcome == 'success' && !cancelled()
        - name: look-test-d-echo-marked
          if: always()
          shell: bash
          run: |
            . "$HOME/.github/job.sh"; gh_put value-0 "$(gh_hash 'file.txt')" >> "$GITHUB_OUTPUT"
        - name: test-d-echo-marked
          run: . "$HOME/.github/job.sh"; test -d "${{ '@krt-var:RUNNER_TEMP@' }}"; echo "marked= ${{ '@krt-var:KIND@' }} ${{ steps.look-test-d-echo-marked.outputs.value-0 != '' }}"
        - name: upload-artifact
          shell: bash
          env:
            NAME: files
            FILES: file.txt
            IF_NONE: warn
            HIDDEN: "false"
          run: |
            . "$HOME/.github/job.sh"; gh_patterns() {
              local one sign
              while IFS=$' \t\r' read -r one; do
                case $one in "" | "#"*) continue;; "!"*) sign="!" one=${one#!};; *) sign=+;; esac
                case $one in "~" | "~"/*) one=$HOME${one#"~"};; /*) ;; *) one=$GITHUB_WORKSPACE/$one;; esac
                one=$one/; while [[ $one == */./* || $one == *//* ]]; do one=${one//\/.\//\/}; one=${one//\/\//\/}; done
                printf '%s%s\n' "$sign" "${one%/}"
              done <<< "$1"
            }
            gh_match() (
              shopt -s globstar nullglob dotglob; IFS=""; declare -A signs
              while read -r pattern; do
                for one in ${pattern:1} ${2:+${pattern:1}/**}; do
                  if [ -z "${2-}" ] || [ -f "$one" ]; then [ ! -e "$one" ] || signs[${one%/}]=${pattern::1}
                  elif [ -L "$one" ]; then while read -r -d "" file; do signs[$file]=${pattern::1}; done < <(find -L "$one" -type f -print0); fi
                done
              done < <(gh_patterns "$1")
              for one in "${!signs[@]}"; do [ "${signs[$one]}" != + ] || printf '%s\0' "$one"; done | LC_ALL=C sort -z
            )

            case $NAME in "" | . | .. | */*) echo "::error::an artifact cannot be called \"$NAME\""; exit 1;; esac
            root="" plain=()
            while IFS= read -r pattern; do
              [ "${pattern::1}" = + ] || continue
              one=${pattern:1}
              if [[ $one == *[*?[]* || -f $one ]]; then one=${one%%[*?[]*}; one=${one%/*}; fi
              plain+=("$one/"); root=${root:-$one/}
              until [[ $one/ == "$root"* ]]; do root=${root%/*/}/; done
            done < <(gh_patterns "$FILES")
            list=()
            while IFS= read -r -d "" file; do
              for one in "${plain[@]}"; do
                if [[ $file == "$one"* && ($HIDDEN == true || /${file#"$one"} != */.*) ]]; then list+=("${file#"$root"}"); break; fi
              done
            done < <(gh_match "$FILES" files)
            if [ ${#list[@]} -eq 0 ]; then
              echo "No files were found with the provided path: $FILES"
              [ "$IF_NONE" != error ]; exit
            fi
            to=$KRUNTIME_ARTIFACTS_DIR/$NAME; mkdir -p "$to"
            printf '%s\0' "${list[@]}" | tar -C "$root" --null -chf - --hard-dereference -T - | tar -C "$to" -xf -
            echo "Artifact $NAME: ${#list[@]} files"
    use:
      needs:
        - build
      runs-on: ubuntu-latest
      services:
        db:
          image: db:1
          options: --health-cmd true
      steps:
        - name: set-up-job
          env:
            JOB: use
          run: |
            GH=$HOME/.github; mkdir -p "$GH/temp" "$GH/tools"; echo "{}" > "$GH/event.json"; touch "$GITHUB_PATH"
            printf '%s\n' GITHUB_ACTIONS=true RUNNER_OS=Linux "RUNNER_ARCH=$([ "$HOSTTYPE" = aarch64 ] && echo ARM64 || echo X64)" "GITHUB_JOB=$JOB" "RUNNER_WORKSPACE=$PWD" "RUNNER_TEMP=$GH/temp" "RUNNER_TOOL_CACHE=$GH/tools" \
              "GITHUB_EVENT_PATH=$GH/event.json" "GITHUB_STATE=$GH/state" >> "$GITHUB_ENV"
            [ -n "${RUSTUP_HOME-}" ] || [ ! -d "${RUNNER_USER_HOME-}/.rustup" ] || echo "RUSTUP_HOME=$RUNNER_USER_HOME/.rustup" >> "$GITHUB_ENV"
            cat > "$HOME/.github"/job.sh <<'END OF JOB'
            gh_markers=()
            GH=$HOME/.github; : >> "$GITHUB_STEP_SUMMARY"; : >> "$GITHUB_OUTPUT"
            case ${RUNNER_ACTION-} in
              "") ;;
              ./*) export GITHUB_ACTION_PATH=$GITHUB_WORKSPACE/$RUNNER_ACTION;;
              /*) export GITHUB_ACTION_PATH=$RUNNER_ACTION;;
              *) [[ $RUNNER_ACTION =~ ^([^/]+/[^/@]+)([^@]*)@(.+)$ ]]; gh_found=$GH/actions/${BASH_REMATCH[1]}/${BASH_REMATCH[3]}
                export GITHUB_ACTION_PATH=$gh_found${BASH_REMATCH[2]}
                [ -f "$gh_found/.git/index" ] || { git init -q "$gh_found"; git -C "$gh_found" fetch -q --depth 1 -- "$GITHUB_SERVER_URL/${BASH_REMATCH[1]}" "${BASH_REMATCH[3]}"; git -C "$gh_found" checkout -q FETCH_HEAD; };;
            esac
            gh_node() {
              if [ -z "${RUNNER_NODE-}" ] && [ -x /kruntimes/node ]; then /kruntimes/lib/ld.so --library-path /kruntimes/lib /kruntimes/node "$@"; else "${RUNNER_NODE:-node}" "$@"; fi
            }

            gh_patterns() {
              local one sign
              while IFS=$' \t\r' read -r one; do
                case $one in "" | "#"*) continue;; "!"*) sign="!" one=${one#!};; *) sign=+;; esac
                case $one in "~" | "~"/*) one=$HOME${one#"~"};; /*) ;; *) one=$GITHUB_WORKSPACE/$one;; esac
                one=$one/; while [[ $one == */./* || $one == *//* ]]; do one=${one//\/.\//\/}; one=${one//\/\//\/}; done
                printf '%s%s\n' "$sign" "${one%/}"
              done <<< "$1"
            }
            gh_match() (
              shopt -s globstar nullglob dotglob; IFS=""; declare -A signs
              while read -r pattern; do
                for one in ${pattern:1} ${2:+${pattern:1}/**}; do
                  if [ -z "${2-}" ] || [ -f "$one" ]; then [ ! -e "$one" ] || signs[${one%/}]=${pattern::1}
                  elif [ -L "$one" ]; then while read -r -d "" file; do signs[$file]=${pattern::1}; done < <(find -L "$one" -type f -print0); fi
                done
              done < <(gh_patterns "$1")
              for one in "${!signs[@]}"; do [ "${signs[$one]}" != + ] || printf '%s\0' "$one"; done | LC_ALL=C sort -z
            )

            gh_hash() {
              local bytes
              bytes=$(gh_match "${1//|/$'\n'}" files | xargs -0 -r sha256sum | sed -E 's/^\\?(.{64}).*/\1/; s/../\\x&/g' | tr -d '\n')
              [ -z "$bytes" ] || printf %b "$bytes" | sha256sum | cut -c 1-64
            }

            gh_put() { printf '%s<<%s\n%s\n%s\n' "$1" "$KRUNTIME_RUN_UID" "$2" "$KRUNTIME_RUN_UID"; }

            gh_number() { [[ $1 =~ ^[[:space:]]*-?[0-9]*[[:space:]]*$ ]] || { echo "::error::the script calculates with \"$1\", which is no whole number" >&2; exit 1; }; }
            gh_command() { [[ -z $2 || ($2 != *"|"* && "|$1|" == *"|$2|"*) ]] || { echo "::error::\"$2\" would be the command, and the workflow only writes $1" >&2; exit 1; }; }
            gh_truth() { case $1 in true | false) "$1";; *) echo "::error::the script takes \"$1\" as a condition, which is neither true nor false" >&2; exit 1;; esac; }

            gh_set_output() {
              echo() {
                [[ $* =~ ^::set-output\ name=([^:]+)::(.*)$ ]] || { builtin echo "$@"; return; }
                local value=${BASH_REMATCH[2]//%0A/$'\n'}; value=${value//%0D/$'\r'}
                gh_put "${BASH_REMATCH[1]}" "${value//%25/%}" >> "$GITHUB_OUTPUT"
              }
            }

            for gh_name in $(compgen -e); do
              gh_value=${!gh_name} gh_words=""
              case $gh_value in text$'\037'* | glob$'\037'*) gh_words=1;; esac
              case $gh_value in *@krt-var:*@* | *@krt-hash:*@* | *$'\037'"~/"*) ;; *) continue;; esac
              for gh_found in "${gh_markers[@]}"; do while [[ $gh_value == *"$gh_found"* && $gh_found =~ @krt-(var|hash):([^@]*)@ ]]; do
                gh_key=${BASH_REMATCH[2]}
                if [ "${BASH_REMATCH[1]}" = var ]; then gh_new=${!gh_key-}; else gh_new=$(gh_hash "$gh_key"); fi
                # Several words of a script are several words here, too, and none is none.
                if [ -n "$gh_words" ] && [ -z "${gh_new//[[:space:]]/}" ]; then
                  gh_alone=$'\037'$gh_found$'\037'
                  case $gh_value in *"$gh_alone"*) gh_value=${gh_value%%"$gh_alone"*}$'\037'${gh_value#*"$gh_alone"}; continue;; esac
                fi
                [ -z "$gh_words" ] || { read -r -d "" -a gh_list <<< "$gh_new" || true; printf -v gh_new "%s\037" "${gh_list[@]}"; gh_new=${gh_new%$'\037'}; }
                gh_value=${gh_value%%"$gh_found"*}${gh_new//@krt-/@}${gh_value#*"$gh_found"}
              done; done
              [ -z "$gh_words" ] || gh_value=${gh_value//$'\037'"~/"/$'\037'"$HOME/"}
              export "$gh_name=$gh_value"
              [ -n "$gh_words" ] || continue
              declare -n gh_array=${gh_name}_W; IFS=$'\037'; set -f; gh_array=(${gh_value#*$'\037'}); set +f; unset IFS; unset -n gh_array
            done
            unset gh_markers gh_name gh_value gh_found gh_key gh_new gh_words gh_list gh_alone
            END OF JOB
        - name: download-artifact
          shell: bash
          env:
            TO: .
            NAME: files
            PATTERN: ""
            MERGE: ""
            STAGED: .github-artifacts
          run: |
            . "$HOME/.github/job.sh"; cd "$GITHUB_WORKSPACE"; shopt -s nullglob dotglob extglob
            case $TO in "~" | "~"/*) TO=$HOME${TO#"~"};; esac
            mkdir -p -- "${TO:-.}"; TO=$(cd -- "${TO:-.}" && pwd)
            wanted=${PATTERN:-*}; count=0
            while [[ $wanted =~ ^(.*)\{([^{}]*)\}(.*)$ ]]; do wanted="${BASH_REMATCH[1]}@(${BASH_REMATCH[2]//,/|})${BASH_REMATCH[3]}"; done
            [ "${wanted::1}" != '!' ] || wanted="!(${wanted:1})"
            for one in "${STAGED:?}"/*/*; do
              if [ -n "$NAME" ]; then [ "${one##*/}" = "$NAME" ]; else [[ ${one##*/} == $wanted ]]; fi || continue
              to=$TO; [ -n "$NAME" ] || [ "$MERGE" = true ] || to=$TO/${one##*/}
              [ ! -d "$one" ] || one=$one/.
              mkdir -p "$to"; cp -a "$one" "$to"; echo "Artifact in $to"; count=$((count + 1))
            done
            rm -rf "$STAGED"
            [ "$count" -gt 0 ] || [ -z "$NAME" ] || { echo "::error::Artifact not found for name: $NAME" >&2; exit 1; }
            echo "download-path=$TO" >> "$GITHUB_OUTPUT"
          artifacts:
            - from: jobs.build.artifacts
              pattern: files
              path: .github-artifacts/build
        - name: echo-used-cat-file-txt
          run: . "$HOME/.github/job.sh"; echo "used= $(cat file.txt) ${{ (needs.build.outputs.word || '') }} ${{ inputs.github_ref_name }}"
