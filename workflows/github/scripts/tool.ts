import { bash } from "./bash.ts";

/** `actions/setup-node` and the like: PROGRAM in a version that is on the machine. */
export const tool = bash`
cd "$GITHUB_WORKSPACE"
# Files that say more than a version have it in a line of its own.
case \${VERSION_FILE##*/} in
  go.mod | go.work) line='^go ';; package.json) line="\"$PROGRAM\" *:";; pyproject.toml) line='^(requires-)?python *=';;
  .tool-versions) line="^\${PROGRAM%3}";; *) line=.;;
esac
[ -n "$VERSION" ] || [ ! -f "$VERSION_FILE" ] || VERSION=$(grep -E "$line" "$VERSION_FILE" | grep -Eo '[0-9]+(\.[0-9]+)*' | head -n 1 || true)
wanted=$(printf "%s" "$VERSION" | head -n 1 | grep -Eo '[0-9]+(\.[0-9]+)*' | head -n 1 || true)
version() { "$1" $VERSION_FLAG 2>&1 | grep -Eo '[0-9]+(\.[0-9]+)+' | head -n 1; }
fits() { case "$(version "$1")." in "$wanted".*) return 0;; *) return 1;; esac; }
found=""
for one in "$PROGRAM" "$PROGRAM$wanted" "$RUNNER_USER_HOME"/.nvm/versions/node/v"$wanted"*/bin/"$PROGRAM" "$RUNNER_USER_HOME"/.pyenv/versions/"$wanted"*/bin/"$PROGRAM" /opt/hostedtoolcache/*/"$wanted"*/x64/bin/"$PROGRAM" /usr/local/go"$wanted"*/bin/"$PROGRAM"; do
  command -v "$one" > /dev/null 2>&1 || continue
  if [ -z "$wanted" ] || fits "$one"; then found=$(command -v "$one"); break; fi
done
if [ -z "$found" ] && found=$(command -v "$PROGRAM"); then
  echo "::warning::$PROGRAM $VERSION is not on this machine: the job goes on with $(version "$PROGRAM")"
fi
if [ -n "$found" ]; then
  bin=$HOME/.github/tools/$PROGRAM-$wanted; mkdir -p "$bin"
  # One that is called by its version is reached by its plain name too.
  if [ "$PROGRAM" = python3 ] && "$found" -m venv --without-pip --system-site-packages "$bin" 2> /dev/null; then
    # pip may install there, whatever the machine says of its own packages; that of the machine does it, which saves a minute.
    if "$bin/bin/python" -m pip --version > /dev/null 2>&1; then
      printf '#!/bin/sh\nexec "%s" -m pip "$@"\n' "$bin/bin/python" > "$bin/bin/pip"; chmod +x "$bin/bin/pip"; cp "$bin/bin/pip" "$bin/bin/pip3"
    else "$found" -m venv --system-site-packages "$bin"; fi
    echo "$bin/bin" >> "$GITHUB_PATH"; found=$bin/bin/python
  else [ "$(basename "$found")" = "$PROGRAM" ] && dirname "$found" >> "$GITHUB_PATH" || { ln -sf "$found" "$bin/$PROGRAM"; echo "$bin" >> "$GITHUB_PATH"; }
  fi
  echo "$PROGRAM $(version "$found")"; echo "\${PROGRAM%3}-version=$(version "$found")" >> "$GITHUB_OUTPUT"
  [ "$PROGRAM" != python3 ] || { echo "python-path=$found" >> "$GITHUB_OUTPUT"; echo "pythonLocation=\${found%/bin/*}" >> "$GITHUB_ENV"; }
else
  echo "::error::there is no $PROGRAM on this machine: install it, or give the job a Runtime whose image has it"; exit 1
fi
`;
