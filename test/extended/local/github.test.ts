import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { krt, workDirectory } from "#test/integration/support/krt.ts";
import { freePort } from "#test/support/free-port.ts";

const fixtures = new URL("../../../add-ons/github/fixtures/", import.meta.url);

/**
 * Stubs for the programs that the workflows run, which record their arguments. Nothing is built, and nothing is
 * fetched.
 */
const programs = [
  "make",
  "npm",
  "go",
  "cargo",
  "rustc",
  "cmake",
  "ctest",
  "mvn",
  "java",
  "composer",
  "php",
  "ruby",
  "bundle",
  "sudo",
  "pg_isready",
];
const program =
  '#!/bin/sh\ncase "$*" in *version*) echo "$(basename "$0") 1.2.3";; esac\necho "called: $(basename "$0") $*"\n';

const codecov = ".cache/kruntimes/actions-source/@github.com/codecov/codecov-action/v4";

const files: Record<string, string> = {
  ...Object.fromEntries(programs.map((name) => [`tools/${name}`, program])),
  // These versions are newer than any that the machine has, so setup-node prefers them.
  ...Object.fromEntries(
    [18, 20, 22, 24, 26].flatMap((major) => [
      [`.nvm/versions/node/v${major}.99.0/bin/node`, `#!/bin/sh\necho v${major}.99.0\n`],
      [`.nvm/versions/node/v${major}.99.0/bin/npm`, program],
    ]),
  ),
  "project/tox.py": 'import sys\nprint("called: tox", *sys.argv[1:])\n',
  "project/README.md": "# A project\n",
  "project/Gemfile": "",
  "project/gemfiles/rails_7.gemfile": "",
  "project/packages/one/Makefile": "all:\n",
  "project/packages/two/Makefile": "all:\n",
  "project/scripts/a.sh": "true\n",
  "project/scripts/b.sh": "true\n",
  "project/coverage/lcov.info": "TN:\n",
  "project/docs/requirements.txt": "",
  "project/docs/_build/index.html": "<p>\n",
  "project/build/keep": "",
  "project/server": "#!/bin/sh\nwhile echo alive; do sleep 0.1; done\n",
  "tools/service-postgres": `#!${process.execPath}\nrequire("net").createServer((one) => one.destroy()).listen(process.env.SERVICE_PORT, "127.0.0.1");`,
  // Where the source of an action is kept once it is fetched.
  [`${codecov}/action.yml`]: "inputs: {files: {}}\nruns: {using: node20, main: index.js}\n",
  [`${codecov}/index.js`]:
    'console.log("called: codecov", process.env.INPUT_FILES, process.env.INPUT_FAIL_CI_IF_ERROR);',
  "project/runtest": program,
  "project/vendor/bin/phpunit": program,
  "project/.github/actions/prepare/action.yml": `inputs: {tool: {required: true}, level: {default: "1"}}
outputs: {flags: {value: "\${{ steps.flags.outputs.flags }}"}}
runs:
  using: composite
  steps:
    - {run: 'command -v "\${{ inputs.tool }}"', shell: bash}
    - {id: flags, run: 'echo "flags=-O\${{ inputs.level }}" >> "$GITHUB_OUTPUT"', shell: bash}
`,
};

let directory = "";

/** A package registry without packages, so that the setup actions use the programs of this machine. */
const registry = createServer((_, response) => response.writeHead(404).end());

function offline(): Record<string, string> {
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`;
  return {
    npm_config_registry: url,
    NPM_CONFIG_REGISTRY: url,
    PIP_INDEX_URL: url,
    UV_DEFAULT_INDEX: url,
    RUSTUP_DIST_SERVER: url.slice(0, -1),
    GOPROXY: url,
    RUNNER_CONDA_CHANNEL: url,
  };
}

beforeAll(async () => {
  directory = await workDirectory();
  await once(registry.listen(0, "127.0.0.1"), "listening");
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), text, { mode: 0o755 });
  }

  const workflows = join(directory, "project/.github/workflows");
  await cp(fixtures, workflows, { recursive: true });
  // The machine may already run a database.
  const database = join(workflows, "service-postgres.yml");
  await writeFile(database, (await readFile(database, "utf8")).replaceAll("5432", `${await freePort()}`));
  const go = join(workflows, "go-vet-test.yml");
  await writeFile(go, (await readFile(go, "utf8")).replace(/^ *GOPROXY: .*\n/m, ""));
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=A", "-c", "user.email=a@example.com", ...args], {
      cwd: join(directory, "project"),
    });
  git("init", "-q", "-b", "main");
  git("add", "-A", "-f");
  git("commit", "-q", "-m", "First");
});

afterAll(() => {
  registry.close();
  return rm(directory, { recursive: true, force: true });
});

const all = ["python-tox", "node-matrix", "go-vet-test", "rust-cross", "monorepo-changes", "docs-site", "release-tag"];
const more = ["cmake-compilers", "make-sanitizers", "java-maven", "ruby-bundler", "php-composer", "shell-lint"];
/** With deploy-to, which the first one calls, these are nineteen. */
const last = ["reusable-call", "gate-job", "nightly", "service-postgres", "composite-setup"];

/**
 * What GitHub would call, too: lists are several words, quotes in a value count, and what a step wrote to $GITHUB_ENV
 * holds.
 */
const calls: readonly (readonly [workflow: string, call: string])[] = [
  ["node-matrix", "npm run test-ci"],
  ["nightly", "make soak LEVEL=info"],
  ["composite-setup", "make unit FLAGS=-O1"],
  ["composite-setup", "codecov coverage.xml false"],
  ["go-vet-test", "go test --ldflags=-checklinkname=0 -tags sonic ./..."],
  ["rust-cross", "cargo build --verbose --workspace --target armv7-unknown-linux-gnueabi"],
  ["rust-cross", "cargo test --verbose --workspace"],
  // A push has no inputs, so the default of workflow_dispatch does not apply.
  ["docs-site", "make -C docs html SPHINXOPTS=-q"],
  ["php-composer", "composer update --prefer-lowest --prefer-dist --no-interaction"],
  ["cmake-compilers", "cmake -S . -B build -D CMAKE_CXX_COMPILER=clang++ -D CMAKE_BUILD_TYPE=Release"],
];

test.each([[all], [more], [last]])("workflows of GitHub run as they are: %s", async (names) => {
  const paths = names.map((name) => `.github/workflows/${name}.yml`);
  const tools = join(directory, "tools");
  const environments = ["staging", "production"].flatMap((name) => ["--allow-environment", name]);
  const { code, out } = await krt(
    ["local", "run", "--follow", "--timeout", "6m", "--allow-tool-substitution", ...environments, ...paths],
    {
      cwd: join(directory, "project"),
      env: { PATH: `${tools}:${process.env.PATH}`, HOME: directory, XDG_CACHE_HOME: "", ...offline() },
    },
  );
  const ended = [...out.matchAll(/^[✔✖] ([\w-]+)-\w{5} {2}(\w+)/gm)].map(([, name, phase]) => `${name} ${phase}`);
  expect(ended.toSorted(), out.split("\n").slice(-80).join("\n")).toEqual(
    names.map((name) => `${name} Succeeded`).toSorted(),
  );
  expect(code).toBe(0);
  for (const line of calls.filter(([name]) => names.includes(name))) expect(out).toContain(` | called: ${line[1]}\n`);
});

async function runOwn(job: string, args: readonly string[], env: Record<string, string> = {}) {
  const cwd = join(directory, "project");
  const on = "on: {workflow_dispatch: {inputs: {title: {default: x}}}}";
  await writeFile(join(cwd, ".github/workflows/own.yml"), `${on}\njobs:\n  a:\n    runs-on: ubuntu-latest${job}`);
  return krt(["local", "run", "--follow", ".github/workflows/own.yml", ...args], {
    cwd,
    env: { HOME: directory, XDG_CACHE_HOME: "", ...env },
  });
}

test("secrets come from variables and from a file as Windows saves it, and are masked", async () => {
  await writeFile(join(directory, "secrets"), '\uFEFFfiled="battery staple"\r\n');
  const job = `
    env: {A: "\${{ secrets.TOKEN }}", B: "\${{ secrets.ABSENT }}"}
    steps:
      - uses: actions/checkout@v4
      - {uses: ./.github/actions/prepare, with: {tool: sh}}
      - if: env.A != '' && env.B == ''
        env: {C: "\${{ env.A }}"}
        run: echo "$C \${#C}" \${{ secrets.Filed }} $(printf %s "\${{ secrets.FILED }}" | wc -c)
`;
  const { code, out, err } = await runOwn(job, ["--secret", "TOKEN", "--secret-file", "../secrets"], {
    TOKEN: "correct-horse",
  });
  expect(out, err).toContain(" | *** 13 *** 14\n");
  expect(`${out}${err}`).not.toMatch(/horse|staple/);
  expect(code).toBe(0);
});

test.each([
  ["NOT_THERE", "--secret NOT_THERE: this environment variable is not set"],
  ["TOKEN=horse", "a secret name can contain only letters"],
])("--secret %s is rejected", async (name, expected) => {
  const { code, err } = await runOwn("\n    steps: [{run: exit}]", ["--secret", name]);
  expect([code, err.includes(expected), err.includes("horse")], err).toEqual([2, true, false]);
});

test("a value that looks like a place for a variable of the runner stays text", async () => {
  const title = "@krt-var:RUNNER_TEMP@ @krt-var:HOME@ @krt-var:x[$(touch ran)]@ @krt-hash:*@";
  const job = `
    steps:
      - run: echo "\${{ inputs.title }}"; test ! -e ran; test -d "\${{ runner.temp }}"
`;
  const { code, out, err } = await runOwn(job, ["--set", `title=${title}`]);
  expect(out, err).toContain(` | ${title}\n`);
  expect(code).toBe(0);
});

test("a container action is a warning, and fails when it is reached", async () => {
  const { code, out, err } = await krt(["local", "run", "--follow", ".github/workflows/docker-publish.yml"], {
    cwd: join(directory, "project"),
    env: { HOME: directory, XDG_CACHE_HOME: "" },
  });
  expect(err).toMatch(/:\d+:\d+: .*hadolint.* is a container action/);
  expect(out).toMatch(/checkout Succeeded.*hadolint\S* Failed/s);
  expect(code).toBe(1);
});

test("a step in Python has the directory, the variables and the files of the runner", async () => {
  const job = `
    steps:
      - run: mkdir below; echo WORD=handed >> $GITHUB_ENV
      - shell: python
        working-directory: below
        run: import os; print(os.getcwd()[-5:], "\${{ env.WORD }}", os.environ["RUNNER_TEMP"] == "\${{ runner.temp }}")
      - run: echo "::error file=a.c,line=3::50%25 wrong"
`;
  const { out, err } = await runOwn(job, []);
  expect(out, err).toMatch(/\| below handed True\n.*\| a.c:3: error: 50% wrong\n/s);
});

test("a kruntimes Workflow has the built-in actions, on this machine and with its working tree", async () => {
  const cache = "{uses: actions/cache@v4, with: {key: own, path: ~/kept}}";
  const text = `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata: {name: own}
spec:
  jobs:
    make:
      runs-on: ubuntu-24.04
      steps:
        - uses: actions/checkout@v4
        - ${cache}
        - run: mkdir ~/kept; cp README.md ~/kept; touch scripts/.hidden
        - {uses: actions/upload-artifact@v4, with: {name: some, path: "scripts\\n!**/b.sh"}}
    take:
      container: node:24
      needs: make
      steps:
        - ${cache}
        - {uses: actions/download-artifact@v4, with: {name: some}}
        - run: echo $(ls -A) $(ls ~/kept)
`;
  const cwd = join(directory, "project");
  await writeFile(join(cwd, "own.yaml"), text);
  const { out, err } = await krt(["local", "run", "--follow", "own.yaml"], {
    cwd,
    env: { HOME: directory, XDG_CACHE_HOME: "" },
  });
  expect(out, err).toContain(" | a.sh README.md\n");
});
