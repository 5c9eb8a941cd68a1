/** Compares a job's environment with the one that each tool creates. The tools and packages come from PyPI. */
import { execFile } from "node:child_process";
import { appendFile, cp, mkdir, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { WorkflowInstall } from "#api/kinds/workflow-install.ts";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { bashRuntime, claim, TestCluster } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { wheel } from "#test/integration/support/package-index.ts";
import { folderOf } from "#test/support/folders.ts";

/** Prints the packages with their files, entry points and commands, and runs the project's command. */
const inspect = `
import hashlib, json, os, re, subprocess, sys, sysconfig
from importlib import metadata

def digest(path):
    text = path.read_bytes()
    return "has paths" if re.search(b"#!|/tmp/|/workspace/", text[:2000]) else hashlib.sha256(text).hexdigest()

packages = {}
for one in metadata.distributions(path=[sysconfig.get_path("purelib")]):
    files = [file for file in one.files if not re.search(r"\\.dist-info/|__pycache__", str(file))]
    packages[one.name.lower()] = {
        "version": one.version,
        "files": {os.path.relpath(file.locate(), sys.prefix): digest(file.locate()) for file in files},
        "entryPoints": sorted(f"{point.group} {point.name} {point.value}" for point in one.entry_points),
        "isEditable": '"editable":true' in (one.read_text("direct_url.json") or "").replace(" ", ""),
    }
for name in ("pip", "setuptools"):
    packages.pop(name, None)

commands = [name for name in os.listdir(sysconfig.get_path("scripts")) if not re.match("pip|python|pydoc|(de)?activate|Activate", name)]
output = subprocess.check_output(["demo"] if "demo" in commands else ["tabulate", "--help"], text=True)
print("RESULT", json.dumps({"packages": packages, "commands": sorted(commands), "output": output[:200]}))
`;

const backends = {
  hatchling: "hatchling.build",
  setuptools: "setuptools.build_meta",
  flit_core: "flit_core.buildapi",
  "poetry-core": "poetry.core.masonry.api",
  "pdm-backend": "pdm.backend",
};
const buildSystem = (name: keyof typeof backends) =>
  `[build-system]\nrequires = ["${name}"]\nbuild-backend = "${backends[name]}"\n`;

/** tabulate has a command, and MarkupSafe has a native library. */
const projectWith = (backend: keyof typeof backends, library: string, settings = "") => `${buildSystem(backend)}
[project]
name = "demo"
version = "1.2"
description = "A project"
${backend === "poetry-core" ? 'license = {file = "LICENSE"}' : ""}
readme = "README.md"
requires-python = ">=3.10,<4"
dependencies = ["tabulate==0.9.0", "markupsafe==3.0.2"${library && `, "${library}"`}]
optional-dependencies = {colors = ["colorama==0.4.6"], unused = ["idna==3.10"]}
scripts = {demo = "demo:main"}
entry-points = {"demo.plugins" = {own = "demo:main"}}
[dependency-groups]
test = ["iniconfig==2.0.0"]
dev = ["mdurl==0.1.2"]
${settings}`;

const code = {
  LICENSE: "A license",
  "README.md": "A project",
  "inspect_environment.py": inspect,
  "src/demo/__init__.py": "def main():\n    import markupsafe._speedups\n    print('first')\n",
};
const library = {
  "libs/helper/pyproject.toml": `${buildSystem("flit_core")}[project]\nname = "helper"\nversion = "3"\ndescription = "A library"\ndependencies = ["six==1.16.0"]`,
  "libs/helper/helper/__init__.py": "",
};
const selection = { groups: ["test"], extras: ["colors"] };

interface Case {
  readonly files: Record<string, string | Uint8Array>;
  /** Creates the lock file. */
  readonly lock?: string;
  /** Installs the project into the active virtual environment. */
  readonly reference: string;
  readonly install?: Partial<WorkflowInstall>;
  /** A step that must download nothing. */
  readonly step?: string;
}

const uvProject = {
  ...library,
  "pyproject.toml": projectWith(
    "hatchling",
    "helper",
    '[tool.uv]\nworkspace = {members = ["libs/*"]}\nsources = {helper = {workspace = true}}',
  ),
};
const uv: Case = {
  files: uvProject,
  lock: "uv lock",
  reference: "uv sync --active --no-default-groups --group test --extra colors",
  install: selection,
  step: "UV_OFFLINE=1 uv run demo && test ! -e .venv && ! python -c 'import mdurl'",
};
const poetry: Case = {
  files: {
    ...library,
    "pyproject.toml": projectWith(
      "poetry-core",
      "helper",
      '[tool.poetry.dependencies]\nhelper = {path = "libs/helper", develop = true}',
    ),
  },
  lock: "poetry lock",
  reference: "poetry install --only main,test --extras colors",
  install: selection,
  step: "poetry run demo",
};
const uvDefaults: Case = {
  files: {
    ...library,
    // Only the default group requires the workspace member.
    "pyproject.toml": projectWith(
      "hatchling",
      "",
      'local = ["helper"]\n[tool.uv]\ndefault-groups = ["dev", "local"]\nworkspace = {members = ["libs/*"]}\nsources = {helper = {workspace = true}}',
    ),
  },
  lock: "uv lock",
  reference: "uv sync --active",
  step: "UV_OFFLINE=1 uv run --locked python -c 'import mdurl, helper' && test ! -e .venv",
};
const poetryDefaults: Case = {
  files: { "pyproject.toml": projectWith("poetry-core", "", "[tool.poetry.group.test]\noptional = true") },
  lock: "poetry lock",
  reference: "poetry install",
  step: "poetry run python -c 'import mdurl'",
};
const pylock: Case = {
  files: uvProject,
  lock: "uv export -q --no-default-groups -o pylock.toml && rm uv.lock",
  reference: "uv pip install -r pylock.toml",
};
/** With this setting, pip downloads the packages that the tool lists. */
const throughPip = (base: Case): Case => ({
  ...base,
  install: { ...base.install, env: { PIP_TRUSTED_HOST: "example.com" } },
});

const cases: Record<string, Case> = {
  "pip-requirements": {
    files: {
      ...library,
      "pyproject.toml": projectWith("setuptools", "helper"),
      "greeting-1.0.0-py3-none-any.whl": wheel("1.0.0"),
      "requirements.txt": "-e .[colors]\n./libs/helper\n./greeting-1.0.0-py3-none-any.whl\njupyter-core==5.7.2",
    },
    // The project has dependency groups, so `uv run` would add the default group.
    reference: "pip install -r requirements.txt && uv pip install --group dev",
  },
  "pip-pyproject": {
    files: { "pyproject.toml": projectWith("flit_core", "") },
    reference: "pip install -e '.[colors]' iniconfig==2.0.0",
    install: selection,
  },
  uv,
  "uv-mirror": throughPip(uv),
  "uv-defaults": uvDefaults,
  "uv-defaults-mirror": throughPip(uvDefaults),
  "uv-second-index-mirror": throughPip({
    ...uv,
    files: {
      "pyproject.toml": projectWith(
        "hatchling",
        "greeting",
        '[tool.uv]\nindex = [{name = "team", url = "./wheels", format = "flat", explicit = true}]\nsources = {greeting = {index = "team"}}',
      ),
      "wheels/greeting-1.0.0-py3-none-any.whl": wheel("1.0.0"),
    },
  }),
  pylock,
  "pylock-mirror": throughPip(pylock),
  poetry,
  "poetry-mirror": throughPip(poetry),
  "poetry-defaults": poetryDefaults,
  "poetry-defaults-mirror": throughPip(poetryDefaults),
  pdm: {
    files: { ...library, "pyproject.toml": projectWith("pdm-backend", "helper @ file:///${PROJECT_ROOT}/libs/helper") },
    lock: "pdm lock -G:all",
    reference: "pdm sync -G test -G colors",
    install: selection,
    step: "pdm run demo",
  },
  pipenv: {
    files: { Pipfile: '[packages]\ntabulate = "==0.9.0"\n[dev-packages]\niniconfig = "==2.0.0"' },
    lock: "pipenv lock",
    reference: "pipenv sync --dev",
    install: { groups: ["dev"] },
  },
};

const sh = (script: string, cwd: string) => promisify(execFile)("bash", ["-ec", script], { cwd, maxBuffer: 2 ** 26 });
const resultIn = (output: string): unknown => JSON.parse(/RESULT (.*)/.exec(output)?.[1] ?? "null");

let cluster: TestCluster;
let tools: string;
beforeAll(async () => {
  cluster = await TestCluster.start();
  tools = `${cluster.directory}/tools`;
  await mkdir(tools);
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ confinement: strictestConfinement }));

  const others =
    "for tool in poetry 'pdm[locked]' pipenv; do UV_TOOL_DIR=tools UV_TOOL_BIN_DIR=bin bin/uv tool install -q $tool; done";
  await sh(`python3 -m pip install -q --target . uv; ${others}`, tools);
}, 600_000);
afterAll(() => cluster?.stop());

test.each(Object.entries(cases))(
  "%s",
  { timeout: 600_000 },
  async (name, { files, lock = "", reference, install, step = "true" }) => {
    const project = await folderOf({ ...code, ...files });
    const copy = await folderOf({});
    const activate = `PATH=${tools}/bin:$PATH; source ${copy}/environment/bin/activate`;
    await sh(`python3 -m venv environment`, copy);
    await sh(`${activate}; ${lock}`, project);
    await cp(project, `${copy}/project`, { recursive: true });
    const { stdout } = await sh(`${activate}; ${reference}; python inspect_environment.py`, `${copy}/project`);

    const jobs = { inspect: { "runs-on": "bash", steps: [{ run: step }, { run: "python inspect_environment.py" }] } };
    const spec = { source: { path: ".", install: { language: "python", ...install } }, jobs };
    const workflow = { apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", metadata: { name }, spec };
    await writeFile(`${project}/workflow.yaml`, JSON.stringify(workflow));
    async function run(): Promise<string> {
      const args = ["workflow", "run", "-f", `${project}/workflow.yaml`, "--follow"];
      const { code, out, err } = await krtInProcess(cluster.cluster.kubeconfig, args);
      expect(code, out + err).toBe(0);
      return out + err;
    }

    const first = await run();
    expect(first).not.toMatch(/\* Warning: (?!no exact)|runs again|from PyPI/);
    expect(resultIn(first)).toEqual(resultIn(stdout));

    await appendFile(`${project}/src/demo/__init__.py`, "    print('edited')\n");
    const second = await run();
    expect(second).not.toMatch(/Installing the (dependencies|default|build requirements)|runs again|Download/);
    expect(second.includes("edited")).toBe(first.includes("first"));
  },
);

test("a job fails if pdm.lock is outdated", { timeout: 600_000 }, async () => {
  const pyproject = (range: string) =>
    `[project]\nname = "app"\nversion = "1"\nrequires-python = ">=3.10"\ndependencies = ["iniconfig${range}"]\n[tool.pdm]\ndistribution = false`;
  const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
  const spec = { source: { path: ".", install: { language: "python" } }, jobs };
  const workflow = { apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", metadata: { name: "outdated" }, spec };
  const project = await folderOf({ "pyproject.toml": pyproject("<2"), "workflow.yaml": JSON.stringify(workflow) });
  await sh(`PDM_USE_VENV=false ${tools}/bin/pdm lock`, project);
  await writeFile(`${project}/pyproject.toml`, pyproject(">=2"));

  const args = ["workflow", "run", "-f", `${project}/workflow.yaml`, "--follow"];
  const { code, out, err } = await krtInProcess(cluster.cluster.kubeconfig, args);

  expect(code, out + err).toBe(1);
  expect(out + err).toContain("has changed since pdm.lock was written");
});

test.each([
  [
    "hatch-vcs",
    'requires = ["hatchling", "hatch-vcs"]\nbuild-backend = "hatchling.build"',
    '[tool.hatch.version]\nsource = "vcs"',
    "env -i",
  ],
  [
    "pdm-backend",
    'requires = ["pdm-backend"]\nbuild-backend = "pdm.backend"',
    '[tool.pdm.version]\nsource = "scm"',
    "env",
  ],
])(
  "a step builds a project whose version %s takes from Git",
  { timeout: 600_000 },
  async (name, backend, settings, env) => {
    // Like tox, `env -i` hides the job's variables from the build.
    const steps = [
      {
        run: `pip install -q hatchling hatch-vcs pdm-backend build && ${env} "$(which python)" -m build -wn && ls dist`,
      },
    ];
    const spec = { source: { path: ".", install: { language: "python" } }, jobs: { a: { "runs-on": "bash", steps } } };
    const project = await folderOf({
      "pyproject.toml": `[build-system]\n${backend}\n[project]\nname = "demo"\ndynamic = ["version"]\n${settings}`,
      ".git_archival.txt": "describe-name: $Format:%(describe)$",
      "src/demo/__init__.py": "",
      "workflow.yaml": JSON.stringify({
        apiVersion: "kruntimes.io/v1alpha1",
        kind: "Workflow",
        metadata: { name },
        spec,
      }),
    });

    const args = ["workflow", "run", "-f", `${project}/workflow.yaml`, "--follow"];
    const { code, out, err } = await krtInProcess(cluster.cluster.kubeconfig, args);

    expect(code, out + err).toBe(0);
    expect(out).toContain("| demo-0+unknown-");
  },
);
