#!/usr/bin/env bash
# Builds the release files, installs the package in an empty directory outside the checkout, and smoke-tests it there.
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD
place=$(mktemp -d)
export HOME=$place KUBECONFIG=
finish() {
  [ ! -e "$place/node_modules/.bin/krt" ] || (cd "$place" && npx --no -- krt local down --force --state-dir "$place/state") || true
  rm -rf "$place"
}
trap finish EXIT
npm run --silent release
(cd dist/release && sha256sum --check --quiet SHA256SUMS)
cp dist/release/kruntimes-*.tgz "$place"
cd "$place"
npm init -y >/dev/null
npm install --no-fund --no-audit ./kruntimes-*.tgz
# Use the Node that a user's shell finds instead of the checkout's Node.
export PATH=${PATH//"$root/node_modules/.bin:"/}
test -s node_modules/kruntimes/docs/reference/kruntimes.schema.json
examples=node_modules/kruntimes/examples/data-sharing
npx --no -- krt local run "$examples/runtime.yaml" "$examples/workflow.yaml" --follow
npx --no -- krt completion bash >/dev/null
KUBECONFIG=$(npx --no -- krt local up --detach --runtimes bash --state-dir "$place/state")
export KUBECONFIG
# The first program in the SDK guide, verbatim.
sed -n '/^```js$/,/^```$/{p;/^```$/q}' node_modules/kruntimes/docs/getting-started/sdks.md | sed '1d;$d' >first.mjs
# It must type-check under the strictest settings, with nothing else installed.
cp first.mjs first.mts
"$root/node_modules/.bin/tsc" --noEmit --strict --module nodenext --target es2022 first.mts
npm exec -- node first.mjs | tee printed
grep -qx 'the answer is 42' printed
npx --no -- krt list
npx --no -- krt run --name hello -- echo there </dev/null
test "$(npx --no -- krt logs hello)" = there
# The package includes the console page.
exec 3< <(exec node_modules/.bin/krt console --no-browser)
console=$!
read -r _ <&3
read -r link <&3
npm exec -- node -e '
  const { origin } = new URL(process.argv[1]);
  const [script] = /\/assets\/main-[^"]+/.exec(await (await fetch(origin)).text());
  if (!(await fetch(origin + script)).ok) throw new Error(`${script} is missing`);
' "$link"
kill "$console"
