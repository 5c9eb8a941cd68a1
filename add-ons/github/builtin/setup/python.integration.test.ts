import { symlinkSync } from "node:fs";
import { expect, test } from "vitest";
import { allowSubstitution, shell, TestJob, temporaryDirectory, writeFiles } from "../testing/job.ts";
import { printing, TestRegistry } from "../testing/registry.ts";
import { cpuName } from "../tools/machine.ts";
import { isRequestedPython, type PythonBuild } from "./python-request.ts";

const cpython = (version: string, isFreeThreaded = false) => ({
  implementation: "CPython",
  version,
  release: version,
  isFreeThreaded,
});
const builds: Record<string, PythonBuild> = {
  standard: cpython("3.13.1"),
  threaded: cpython("3.13.1", true),
  preview: cpython("3.14.0-rc.1"),
  pypy: { implementation: "PyPy", version: "3.11.11", release: "7.3.19", isFreeThreaded: false },
};

test.each([
  ["3.13", {}, "standard"],
  [">=3.9,<4", {}, "standard"],
  ["3.13t", {}, "threaded"],
  ["3.13", { freeThreaded: true }, "threaded"],
  ["3.14", {}, ""],
  ["3.14", { allowPrereleases: true }, "preview"],
  ["3.14-dev", {}, "preview"],
  ["3.11", {}, ""],
  ["pypy3.11", {}, "pypy"],
  ["pypy-3.11-v7.3.x", {}, "pypy"],
  ["pypy-3.11-nightly", {}, ""],
  ["pypy-3.13", {}, ""],
  ["graalpy-3.13", {}, ""],
])("python-version %s with %j accepts the build '%s'", (requested, options, expected) => {
  const accepted = Object.entries(builds).filter(([, build]) => isRequestedPython(build, requested, options));
  expect(accepted.map(([name]) => name).join()).toBe(expected);
});

test("a job gets a separate Python with only pip, and a warning if it is not the requested one", async () => {
  const PATH = temporaryDirectory();
  symlinkSync(shell("/", "python3 -c 'import sys; print(sys.executable)'", process.env), `${PATH}/python3`);
  const registry = await TestRegistry.start();
  const job = new TestJob({ PATH, PIP_INDEX_URL: registry.url, ...allowSubstitution });
  const { outputs, warnings } = await job.uses("actions/setup-python@v5", { "python-version": "pypy-2.1" });
  expect(warnings).toEqual([expect.stringMatching(/^Python pypy-2.1 is not available.*The job uses CPython 3/)]);
  const script = `import importlib.metadata as m, os, ssl, sys, sysconfig
print(sys.executable, sys.base_prefix == os.environ["pythonLocation"], sysconfig.get_path("purelib").startswith(sys.base_prefix))
print(*{d.name for d in m.distributions()} - {"setuptools"})`;
  expect(job.write({ "check.py": script }).run("python check.py")).toBe(`${outputs["python-path"]} True True\npip`);
  expect(job.run("command -v pip")).toContain(job.env.pythonLocation);
  expect(job.run(`"$pythonLocation/python" -c 'import sys; print(sys.prefix)'`)).toBe(job.env.pythonLocation);
});

test("cache: poetry selects the job's Python for each project, and a hit restores a working environment", {
  timeout: 60_000,
}, async () => {
  const poetry = `#!/bin/sh
    case "$*" in
      "config virtualenvs.path") echo ~/environments ;;
      "config virtualenvs.in-project") echo true ;;
      "env use "*) [ -d .venv ] || "$3" -m venv --without-pip .venv ;;
    esac`;
  const PATH = writeFiles(temporaryDirectory(), { poetry });
  symlinkSync(shell("/", "python3 -c 'import sys; print(sys.executable)'", process.env), `${PATH}/python3`);
  const env = { PATH, PIP_INDEX_URL: "none", RUNNER_CACHE: temporaryDirectory() };
  for (const hit of ["false", "true"]) {
    const job = new TestJob(env).write({ "app/poetry.lock": "" });
    const step = await job.uses("actions/setup-python@v5", { cache: "poetry" });
    expect(step.outputs["cache-hit"]).toBe(hit);
    if (hit === "false") job.run("cd app/.venv/lib/*/site-packages; : > dependency.py");

    expect(job.run("app/.venv/bin/python -c 'import dependency, sys; print(sys.base_prefix)'")).toBe(
      job.env.pythonLocation,
    );
    await step.post();
  }
});

const setupUv = "astral-sh/setup-uv@v6";

function publishUv(
  registry: TestRegistry,
  version: string,
  attributes = "",
  platform = `manylinux_2_17_${cpuName()}`,
): string {
  const files = {
    [`uv-${version}.data/scripts/uv`]: printing(`uv ${version}`),
    [`uv-${version}.data/scripts/uvx`]: printing("uvx"),
  };
  return registry.publishWheel(`uv-${version}-py3-none-${platform}.whl`, files, attributes);
}

test.each([
  [{}, {}, "0.10.0"],
  [{ version: "0.9.x" }, {}, "0.9.2"],
  [{ version: "0.11.0" }, {}, "0.11.0"],
  [{ version: ">=0.9", "resolution-strategy": "lowest" }, {}, "0.9.1"],
  [{ "working-directory": "app" }, { "app/pyproject.toml": '[tool.uv]\nrequired-version = "==0.9.1"' }, "0.9.1"],
])("setup-uv with %j and the files %j installs %s", async (inputs, files, version) => {
  const registry = await TestRegistry.start();
  for (const published of ["0.9.1", "0.9.2", "0.10.0"]) publishUv(registry, published);
  publishUv(registry, "0.11.0", 'data-yanked=""');
  publishUv(registry, "0.12.0", "", "win_amd64");
  const job = registry.job({ uv: printing("uv 0.1.0") }).write(files);
  const { outputs, warnings } = await job.uses(setupUv, inputs);
  expect([job.run("uv; uvx"), outputs["uv-version"], warnings]).toEqual([`uv ${version}\nuvx`, version, []]);
});

test("a wheel with a wrong checksum fails the step", async () => {
  const registry = await TestRegistry.start();
  registry.files.set(publishUv(registry, "0.9.1"), "changed");
  await expect(registry.job().uses(setupUv)).rejects.toThrow("its sha256 checksum is");
});

test("if the index is unavailable, the latest cached uv is used with a warning", async () => {
  const registry = await TestRegistry.start();
  publishUv(registry, "0.9.1");
  await registry.job().uses(setupUv);
  registry.files.clear();
  const { warnings } = await registry.job().uses(setupUv);
  expect(warnings).toEqual([expect.stringMatching(/^could not check for a newer uv.*The job uses uv 0.9.1/)]);
});

test("setup-uv sets the Python version, and activates an environment on request", async () => {
  const uv = '#!/bin/sh\necho uv 0.9.1; [ "$1" != venv ] || echo "$UV_PYTHON $*" > created';
  const job = (await TestRegistry.start()).job({ uv });
  const { outputs } = await job.uses(setupUv, {
    version: "0.9.1",
    "python-version": "3.13t",
    "activate-environment": "true",
  });
  const venv = `${job.directories.workspace}/.venv`;
  expect(job.run('IFS=:; set -- $PATH; echo "$(< created) $VIRTUAL_ENV $1"')).toBe(
    `3.13t venv ${venv} ${venv} ${venv}/bin`,
  );
  expect(outputs.venv).toBe(venv);
});

test("if the newest match does not run, a range gets an earlier version with a warning, and latest fails", async () => {
  const registry = await TestRegistry.start();
  publishUv(registry, "0.9.1");
  registry.publishWheel(`uv-0.9.2-py3-none-manylinux_2_17_${cpuName()}.whl`, {
    "uv-0.9.2.data/scripts/uv": "#!/bin/sh\necho no libatomic >&2; exit 127",
  });
  await expect(registry.job().uses(setupUv, { version: "latest" })).rejects.toThrow("(no libatomic)");
  const { warnings } = await registry.job().uses(setupUv, { version: "0.9.x" });
  expect(warnings).toEqual([expect.stringMatching(/^could not install uv 0.9.2.*The job uses 0.9.1/)]);
});

test.each([
  ["v4", "refs/heads/main", undefined, false],
  ["v10", "refs/heads/main", "3.1", true],
  ["v10", "refs/tags/1.0", "3.1", false],
])(
  "setup-uv@%s on %s reads the Python %s from .tool-versions, and caches: %s",
  async (ref, GITHUB_REF, ...expected) => {
    const job = (await TestRegistry.start()).job({ uv: printing("uv 0.9.1") }, { GITHUB_REF });
    job.write({ ".tool-versions": "uv 0.9.1\npython 3.1" });
    const { outputs } = await job.uses(`astral-sh/setup-uv@${ref}`, { "version-file": ".tool-versions" });
    expect([job.env.UV_PYTHON, "cache-key" in outputs]).toEqual(expected);
  },
);
