/** A job's environment must behave like a virtual environment, and must have only the code of its own source. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowInstall } from "#api/kinds/workflow-install.ts";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { cachedPython } from "../support/data-python.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";
import { startPackageIndex, wheel } from "./support/package-index.ts";

const token = "correct-horse";

let cluster: TestCluster;
let index: Awaited<ReturnType<typeof startPackageIndex>>;
let PATH: string;
beforeAll(async () => {
  const uv = cachedPython("uv", join(import.meta.dirname, "support/uv-requirements.txt"), ["uv"]);
  [cluster, index] = await Promise.all([TestCluster.start(), startPackageIndex()]);
  PATH = `${process.env.PATH}:${await uv}`;

  const template = {
    spec: { containers: [{ name: "runtime", image: "debian", env: [{ name: "PATH", value: PATH }] }] },
  };
  await cluster.create(secrets, { metadata: { name: "index", namespace }, stringData: { token } });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ secrets: ["index"], confinement: strictestConfinement, template }));
}, 300_000);
afterAll(async () => {
  index?.close();
  await cluster?.stop();
});

type Files = Record<string, string | Uint8Array>;

/** Runs a trial with one job, and returns its log. */
async function run(files: Files, scripts: readonly string[], install: Partial<WorkflowInstall> = {}, exitCode = 0) {
  const env = {
    ...Object.fromEntries(index.env.map(({ name, value }) => [name, value])),
    TOKEN: { valueFrom: { secretKeyRef: { name: "index", key: "token" } } },
  };
  const job: JobSpec = { "runs-on": "bash", steps: scripts.map((run) => ({ run })) };
  const spec = { source: { path: ".", install: { language: "python", env, ...install } }, jobs: { job } };
  const workflow = { apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", metadata: { name: "project" }, spec };
  const folder = await folderOf({ ...files, "workflow.yaml": JSON.stringify(workflow) });

  const args = ["workflow", "run", "-f", `${folder}/workflow.yaml`, "--trial", "--follow"];
  const { code, out, err } = await krtInProcess(cluster.cluster.kubeconfig, args);
  expect(code, out + err).toBe(exitCode);
  return out + err;
}

/** A build backend that needs a package from the index, and generates a file. `@` stands for its own directory. */
const backend = (name: string, requires = "") => `
import os, zipfile
def get_requires_for_build_wheel(*args): return ["greeting==2.0.0"]
def build_wheel(directory, *args, editable=False):
    import greeting
    open("code/generated.txt", "w").write(greeting.version)
    requires = "${requires}".replace("@@", "@ file://" + os.getcwd())
    files = {"${name}.pth": os.path.abspath("code")} if editable else {"${name}.py": open("code/${name}.py").read()}
    files["${name}-1.dist-info/METADATA"] = "Metadata-Version: 2.1\\nName: ${name}\\nVersion: 1\\n" + requires
    files["${name}-1.dist-info/WHEEL"] = "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n"
    files["${name}-1.dist-info/RECORD"] = "".join(f"{path},,\\n" for path in [*files, "${name}-1.dist-info/RECORD"])
    with zipfile.ZipFile(f"{directory}/${name}-1-py3-none-any.whl", "w") as wheel:
        for path, text in files.items(): wheel.writestr(path, text)
    return "${name}-1-py3-none-any.whl"
get_requires_for_build_editable = get_requires_for_build_wheel
def build_editable(directory, *args): return build_wheel(directory, editable=True)
`;
const buildSystem = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n';

test("a package has its data files, the log has no token, and this machine's packages are hidden", async () => {
  const files = { "deps/requirements.txt": `greeting @ ${index.url}/greeting-1.0.0-py3-none-any.whl?token=\${TOKEN}` };
  const scripts = [
    'test -f "$VIRTUAL_ENV/share/greeting/page.html" -a ! -L "$VIRTUAL_ENV/share/greeting/page.html"',
    `python -c 'import site, sys; assert not set(site.getsitepackages([sys.base_prefix])) & set(sys.path)'`,
    "pip freeze",
  ];

  const log = await run(files, scripts, { file: "deps/requirements.txt" });

  expect(log).toContain(`| greeting @ ${index.url}`);
  expect(log).not.toContain(token);
}, 120_000);

test("each source gets its own local packages, also those that only another package requires", async () => {
  const withRates = (code: string) => ({
    "requirements.txt": "-e ./billing",
    "billing/pyproject.toml": buildSystem,
    "billing/backend.py": backend("billing", "Requires-Dist: rates @@/../rates\\n"),
    "billing/code/billing.py": "import greeting, rates; print(greeting.version, rates.code)",
    "rates/pyproject.toml": buildSystem,
    "rates/backend.py": backend("rates", "Requires-Dist: greeting<2\\n"),
    "rates/code/rates.py": `code = "${code}"`,
  });
  const scripts = ["python -m billing", "grep 2.0.0 billing/code/generated.txt"];

  expect(await run(withRates("experiment"), scripts)).toContain("1.0.0 experiment");
  index.requests.length = 0;
  expect(await run(withRates("deployed"), scripts)).toContain("1.0.0 deployed");
  expect(index.requests).toEqual([]);
}, 120_000);

test("uv installs its lock file, `uv run` downloads nothing, and a missing command names the other groups", async () => {
  const pyproject = `${buildSystem}[project]
name = "own"
version = "1"
[dependency-groups]
dev = ["greeting==2.0.0"]
old = ["greeting==1.0.0"]
[tool.uv]
conflicts = [[{group = "dev"}, {group = "old"}]]
index = [{url = "${index.url.replace("127.0.0.1", "localhost")}/simple", default = true}]
`;
  const cwd = await folderOf({ "pyproject.toml": pyproject });
  const { stdout: lock } = await promisify(execFile)("sh", ["-c", "uv lock -q && cat uv.lock"], {
    cwd,
    env: { PATH, HOME: cwd },
  });
  const files = { "pyproject.toml": pyproject, "uv.lock": lock, "backend.py": backend("own"), "code/own.py": "" };

  const first = await run(
    files,
    ["uv -q run greet", "uv run python -m own --project other --group-by day", "test ! -e .venv"],
    { groups: ["old"] },
  );
  expect(first).toContain("greeting 1.0.0");

  index.requests.length = 0;
  const second = await run({ ...files, "code/own.py": "1" }, ["uv run greet", "greeting"], { groups: ["old"] }, 1);
  expect(second).toContain("not installed: dev (install.groups)");
  expect(index.requests).toEqual([]);
}, 120_000);

const withDevGroup = (dependencies: string, dev: string) => ({
  "pyproject.toml": `[project]\nname = "app"\nversion = "1"\ndependencies = [${dependencies}]\n[dependency-groups]\ndev = [${dev}]`,
});

test("`uv run` finds the default group, and other projects and scripts leave the job's packages alone", async () => {
  const files = {
    ...withDevGroup("", '"greeting==1.0.0"'),
    "docs/pyproject.toml": '[project]\nname = "docs"\nversion = "1"',
    "script.py": "# /// script\n# dependencies = []\n# ///\nimport sys; assert 'environments-v' in sys.prefix",
  };
  const script = `set -ex
    export UV_CACHE_DIR=$PWD/cache UV_OFFLINE=1
    uv run sh -c '! env | grep -E "^UV_(PROJECT|NO)_" && cd docs && uv sync'
    uv run script.py
    uv --color never run --link-mode copy --no-sync greet
    test ! -e .venv -a -e docs/.venv`;

  expect(await run(files, [script])).toContain("| greeting 1.0.0");
  expect(await run(files, ["uv run greet"], { groups: [] }, 1)).not.toContain("default dependency groups");
}, 120_000);

test("a default group changes no installed version, and its failure does not fail the job", async () => {
  const pinned = { ...withDevGroup("", '"greeting==2.0.0"'), "requirements.txt": "greeting==1.0.0" };
  const log = await run(pinned, ["uv run greet"]);
  expect(log).toContain("| greeting 1.0.0");
  expect(log).toContain("the job has greeting 1.0.0 instead of 2.0.0");

  const unavailable = await run({ ...pinned, ...withDevGroup("", '"absent"') }, ["greet", "greet"]);
  expect(unavailable).toContain("Warning: the job continues without the default dependency groups.");
  expect(unavailable.match(/Installing the default/g)).toHaveLength(1);
}, 120_000);

test("a source without a dependency file gets an empty environment", async () => {
  const script = `pip install -q ${index.url}/greeting-1.0.0-py3-none-any.whl && "$VIRTUAL_ENV/bin/greet"`;

  const log = await run({ "environment.yml": "" }, [script]);

  expect(log).toMatch(/virtual environment is empty.*conda's environment.yml/);
}, 120_000);

test("a project whose build requirements are unavailable still runs, and is built once they are available", async () => {
  const pyproject = `${buildSystem.replace("[]", '["greeting"]')}[project]\nname = "own"\nversion = "1"`;
  const files = { "pyproject.toml": pyproject, "backend.py": backend("own"), "code/own.py": "", "top.py": "" };

  index.isDown = true;
  const during = await run(files, ["cd / && python -m top"]).finally(() => {
    index.isDown = false;
  });
  expect(during).toMatch(/Warning: .* without a build.*build requirements/);

  expect(await run(files, ["python -m own"])).not.toContain("without a build");
}, 120_000);

test("a failed build is not blamed on the package index", async () => {
  const files = {
    "requirements.txt": ".",
    "pyproject.toml": buildSystem,
    "backend.py": "def build_wheel(*args): 1 / 0",
  };

  expect(await run(files, ["true"], {}, 1)).toMatch(/Error: .*own packages.*a package failed to build/);
}, 120_000);

test("a local wheel counts by its content", async () => {
  for (const label of ["old", "new"]) {
    const files = {
      "requirements.txt": "./greeting-3-py3-none-any.whl",
      "greeting-3-py3-none-any.whl": wheel("3", label),
    };

    expect(await run(files, ["greet"])).toContain(`greeting ${label}3`);
  }
}, 120_000);

test.each([
  [
    "pyproject.toml",
    '[project]\nname = "app"\nversion = "1"\nrequires-python = ">=3.987"',
    ">=3.987 (requires-python)",
  ],
  [".python-version", "2.7", "2.7 (.python-version)"],
  [".python-version", "graalpy3", "graalpy3 (.python-version)"],
])(
  "a job fails if the image lacks the Python that %s asks for (%#)",
  async (file, text, request) => {
    const log = await run({ "requirements.txt": "", [file]: text }, ["true"], {}, 1);

    expect(log).toContain(`asks for Python ${request}`);
    expect(log).toMatch(/its default is Python 3\.\d+/);
  },
  120_000,
);

/** Adds the output of a command of uv, which can use the test's index. */
async function withOutput(files: Files, name: string, script: string): Promise<Files> {
  const cwd = await folderOf(files);
  const env = { PATH, HOME: cwd, UV_DEFAULT_INDEX: `${index.url}/simple` };
  return { ...files, [name]: (await promisify(execFile)("sh", ["-ec", script], { cwd, env })).stdout };
}

test("uv runs a command on the Python that a step asks for, or fails", async () => {
  // For uv, a copy of the interpreter is another Python, so the test needs no second version.
  const prepare = `real=$(python -c 'import os, sys; print(os.path.realpath(sys.executable))')
    mkdir -p ../other/bin; cp "$real" ../other/bin/python3; ln -s "\${real%/bin/*}/lib" ../other/lib
    echo 'import os, sys; assert "/other/" in os.path.realpath(sys.executable)' > check.py`.replaceAll(
    "../other",
    "other",
  );
  const uv = `set -ex; other=$PWD/other/bin/python3; export UV_CACHE_DIR=$PWD/cache UV_DEFAULT_INDEX=${index.url}/simple`;
  const fails = (command: string) => `if ${command}; then exit 1; fi`;
  const scripts = [
    prepare,
    `${uv}
    uv run --isolated --python "$other" sh -c 'greet && python check.py'
    ${fails('uv run --isolated --no-dev -qp "$other" greet')}
    ${fails('uv run --no-project --python="$other" greet')}
    ${fails('UV_PYTHON="$other" uv run --no-sync greet')}
    uv venv -p "$other"; uv run python check.py; rm -r .venv
    uv venv -p "$other" mine; (. mine/bin/activate; uv run --active python check.py)
    ${fails("uv run python check.py")}
    UV_PYTHON="$other" uv run sh -c 'greet && python check.py'`,
    `${uv}; python check.py; uv run python check.py; greet`,
  ];

  await run(withDevGroup("", '"greeting==1.0.0"'), scripts);
}, 120_000);

test.each([
  ["uv.lock", "uv lock -q; cat uv.lock"],
  ["pylock.toml", "uv export -q --format pylock.toml"],
])(
  "with a mirror, the hashes in %s are checked",
  async (name, script) => {
    const files = await withOutput(withDevGroup('"greeting==1.0.0"', ""), name, script);
    const ofPyPI = String(files[name]).replaceAll(index.url, "https://pypi.org");
    const changed = ofPyPI.replaceAll(/[\da-f]{64}/g, "0".repeat(64));

    expect(await run({ ...files, [name]: ofPyPI }, ["greet"])).toContain("greeting 1.0.0");
    expect(await run({ ...files, [name]: changed }, ["greet"], {}, 1)).toContain("does not have the recorded hash");
  },
  120_000,
);

test.each([
  [true, "1", "2"],
  [false, "3", "4"],
])(
  "a new version number downloads nothing (lock file: %s)",
  async (isLocked, old, next) => {
    async function release(version: string): Promise<Files> {
      const pyproject = `${buildSystem}[project]\nname = "own"\nversion = "${version}"\n[dependency-groups]\ndev = ["greeting==1.0.0"]`;
      const files = {
        "pyproject.toml": pyproject,
        "backend.py": backend("own")
          .replaceAll("own-1", `own-${version}`)
          .replace('Version: 1\\n"', `Version: ${version}\\n"`),
        "code/own.py": "",
      };
      return isLocked ? withOutput(files, "uv.lock", "uv lock -q; cat uv.lock") : files;
    }

    const [first, second] = [await release(old), await release(next)];
    await run(first, ["greet"]);
    index.requests.length = 0;

    expect(await run(second, ["greet"])).toContain(`own==${next}`);
    expect(index.requests).toEqual([]);
  },
  120_000,
);
