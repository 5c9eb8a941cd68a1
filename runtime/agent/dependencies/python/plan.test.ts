import { expect, test } from "vitest";
import { InstallFailedError } from "../errors.ts";
import { wantedPython } from "./pyproject.ts";
import { type PlanOptions, planOf, projectOf, type Tree } from "./testing/plans.ts";

const project = '[project]\nname = "app"\ndependencies = ["a>=1", "b[x] ; os_name == \'posix\'"]\n';
const url = "https://packages.example.com/simple";
const locked = '[[package]]\nname = "A"\nversion = "1.0"\n';
const publicLock = `${locked}source = { registry = "https://pypi.org/simple" }`;
const privateLock = `${locked}source = { registry = "${url}" }`;
const mirror: PlanOptions = { pipSettings: { "index-url": url.replace("//", "//ci:token@") } };

const planWith = (files: Tree, options?: PlanOptions) => planOf({ "pyproject.toml": project, ...files }, options);
const commandsOf = (files: Tree, options?: PlanOptions): string =>
  planWith(files, options)
    .steps.map(({ tool, args }) => `${tool} ${args[0]}`)
    .join(", ");

test.each<[string, Tree]>([
  ["pip install", {}],
  ["pip install", { "requirements.txt": "a", "pyproject.toml": "not TOML" }],
  ["pip install", { "uv.lock": publicLock, "requirements.txt": "a" }],
  ["pip install", { "uv.lock": privateLock, "requirements.txt": "a==1 \\\n  --hash=sha256:0" }],
  ["uv sync", { "uv.lock": publicLock }],
  ["uv sync", { "uv.lock": privateLock, "requirements.txt": "a==1" }],
  ["uv sync", { "uv.lock": `${locked}source = { git = "${url}" }` }],
  ["uv pip", { "uv.toml": `[pip]\nextra-index-url = ["${url}"]` }],
  ["uv pip", { "uv.toml": 'find-links = ["wheels"]' }],
  ["uv pip", { "uv.toml": 'override-dependencies = ["c==1"]' }],
  ["uv pip", { "pyproject.toml": `${project}[tool.uv.sources]\na = { path = "a" }` }],
  ["uv pip", { "pylock.toml": `[[packages]]\nname = "a"\nwheels = [{ url = "${url}/a.whl" }]` }],
  ["poetry install", { "poetry.lock": locked }],
  ["poetry install", { "pyproject.toml": '[tool.poetry.dependencies]\na = "^1"' }],
  ["pdm sync", { "pdm.lock": locked }],
  ["pipenv install", { "Pipfile.lock": '{"default": {"a": {"version": "==1"}}}' }],
])("%s installs %j", (commands, files) => {
  expect(commandsOf(files)).toBe(commands);
});

test.each<[string, Tree]>([
  ["uv export, pip install, pip install", { "uv.lock": publicLock }],
  ["uv export, pip install, pip install", { "uv.lock": privateLock }],
  ["uv sync", { "uv.lock": privateLock.replace("packages.", "other.") }],
  ["uv export, pip install, uv sync", { "uv.lock": `${publicLock}\n${privateLock.replace("packages.", "other.")}` }],
  ["poetry export, pip install, pip install", { "poetry.lock": locked }],
  ["pip install", { "uv.toml": `index-url = "${url}"` }],
])("with a mirror, %s installs %j", (commands, files) => {
  expect(commandsOf(files, mirror)).toBe(commands);
});

test.each([
  ["pylock.toml", '[[packages]]\nname = "a"\nversion = "1.2"\nmarker = "x"', "a==1.2 ; (x)"],
  ["pylock.toml", '[[packages]]\nname = "a"\nversion = "1.2"\nmarker = "\'default\' in dependency_groups"', "a==1.2"],
  ["uv.lock", '[[package]]\nname = "a"\nversion = "1.2"\nresolution-markers = ["x", "y"]', "a==1.2 ; (x) or (y)"],
  ["uv.lock", '[[package]]\nname = "app"\n[[package]]\nname = "a"\nversion = "1.2"', "a==1.2"],
  ["poetry.lock", '[[package]]\nname = "a"\nversion = "1.2"\nmarkers = { main = "x", dev = "y" }', "a==1.2 ; (x)"],
])("without the tool, the versions in %s become constraints", (lock, text, constraints) => {
  expect(Object.values(planWith({ [lock]: text }).fallback?.files.written ?? {})).toEqual([
    "a>=1\nb[x] ; os_name == 'posix'",
    constraints,
  ]);
});

test("pip never replaces a tool that has a private index", () => {
  expect(planWith({ "uv.lock": privateLock }).fallback).toBeUndefined();
});

test("a lock file that lacks a requirement becomes constraints, with a warning", () => {
  const files = { "uv.lock": publicLock.replace('"A"', '"c"') };

  expect(commandsOf(files)).toBe("pip install");
  expect(planWith(files).notes).toEqual([expect.stringContaining("uv.lock does not match pyproject.toml for a")]);
});

test.each([
  ['"a>=01.0.0, <2"', undefined],
  ['"a>=1.5,<2"', "a"],
  ['"a[fast]>=1,<2"', "a"],
  ['"a>=1,<2", "t"', "t"],
])("if the dependencies have become [%s], uv.lock is outdated for %s", (dependencies, name) => {
  const uvLock = `${publicLock}
[[package]]
name = "t"
[[package]]
name = "app"
version = "0.1"
source = { virtual = "." }
metadata.requires-dist = [{ name = "a", specifier = ">=1,<2" }, { name = "t", marker = "extra == 'test'" }]`;

  const plan = planOf({
    "pyproject.toml": `[project]\nname = "app"\ndependencies = [${dependencies}]`,
    "uv.lock": uvLock,
  });

  expect(/pyproject.toml for (\w+)/.exec(plan.notes.join())?.[1]).toBe(name);
  expect(JSON.stringify(plan)).not.toContain("app==");
});

test("pip never gets the names in a group of Poetry, which may stand for private packages", () => {
  const files = { "pyproject.toml": `${project}[tool.poetry.group.dev.dependencies]\nkit = {git = "${url}"}` };
  const install = { groups: ["dev"] };

  expect(commandsOf(files, { install })).toBe("poetry install");
  expect(() => planOf({ ...files, "requirements.txt": "a" }, { install })).toThrow(
    "set install.file to pyproject.toml",
  );
});

test("a stray setup.py or setup.cfg does not have to build", () => {
  const files = { "pyproject.toml": "[tool.black]", "setup.cfg": "[flake8]", "setup.py": "" };

  expect(planOf(files).own).toMatchObject({ locals: [], root: { path: "." } });
  expect(planOf({ "setup.py": "" }, { isFunction: true }).own).toMatchObject({ locals: [], root: undefined });
});

test("a change to a workspace member fails until the project is locked again", () => {
  const uvLock = `[[package]]
name = "lib"
source = { editable = "lib" }
metadata = { requires-dist = [{ name = "a", specifier = ">=1" }], requires-dev = { dev = [{ name = "t" }] } }`;
  const notesWith = (text: string) =>
    planOf({ "pyproject.toml": "", "uv.lock": uvLock, "lib/pyproject.toml": `[project]\n${text}` }).notes;

  expect(notesWith('dependencies = ["a>=1"]')).toEqual([]);
  expect(notesWith('dependencies = ["a>=1", "lib[more]"]')).toEqual([]);
  expect(() => notesWith('dependencies = ["a>=2"]')).toThrow("the requirement for a has changed");
});

test("a project that uses groups must build", () => {
  const files = { "pyproject.toml": `${project}[build-system]\n[dependency-groups]\ndev = []` };

  expect(planOf(files).own.mustBuild).toBe(false);
  expect(planOf(files, { install: { groups: ["dev"] } }).own.mustBuild).toBe(true);
});

const optional = `${project}[project.optional-dependencies]
plots = ["p"]
all = ["app[plots]"]
[dependency-groups]
Unit_Tests = ["t"]
dev = [{include-group = "unit-tests"}, "d"]
`;

test("pip gets the requirements of the selected groups and extras, and of those that they include", () => {
  const plan = planOf({ "pyproject.toml": optional }, { install: { groups: ["dev"], extras: ["all"] } });

  expect(Object.values(plan.files.written)[0]?.split("\n").slice(2).sort()).toEqual(["d", "p", "t"]);
});

test("the advice for a missing name depends on that name", () => {
  const pyproject = `${optional}[project.scripts]\ntally = "tally:main"`;
  const { leftOut } = planOf({ "pyproject.toml": pyproject.replace('["t"]', '["pytest"]'), "requirements.txt": "" });

  expect(leftOut("pytest")).toMatch(/not installed: unit-tests \(install.groups\)\.$/);
  expect(leftOut("tally")).toContain('"-e ."');
  expect(planOf({ "pyproject.toml": project }).leftOut("uv")).toContain("[tool.uv]");
  expect(leftOut("ffmpeg")).toBeUndefined();
  expect(leftOut("test")).toBeUndefined();
  expect(planOf({ "pyproject.toml": pyproject }).leftOut("tally")).toBeUndefined();
});

const poetryGroups = `${project}[tool.poetry.group.lint.dependencies]\nl = "*"\n[tool.poetry.group.docs]\noptional = true`;

test.each<[Tree, PlanOptions, string | undefined, string[] | undefined]>([
  [{}, {}, undefined, undefined],
  [{ "uv.toml": "" }, {}, "uv", undefined],
  [{ "pyproject.toml": optional }, {}, "uv", ["dev"]],
  [{ "pyproject.toml": optional, "requirements.txt": "a" }, {}, "uv", ["dev"]],
  [{ "pyproject.toml": `${optional}[tool.uv]\ndefault-groups = "all"` }, {}, "uv", ["unit-tests", "dev"]],
  [{ "pyproject.toml": optional }, { install: { groups: [] } }, "uv", undefined],
  [{ "pyproject.toml": optional }, { isFunction: true }, undefined, undefined],
  [{ "pyproject.toml": optional, "pdm.lock": locked }, {}, undefined, undefined],
  [{ "pyproject.toml": poetryGroups }, {}, "poetry", ["lint"]],
])("steps of %j with %j get %s and the default groups %j", (files, options, runner, groups) => {
  const plan = planWith(files, options);

  expect([plan.runner?.name, plan.defaultGroups?.names]).toEqual([runner, groups]);
});

test("default groups that cannot be planned do not reject the project", () => {
  const { defaultGroups } = planOf({ "pyproject.toml": optional, "uv.lock": privateLock });

  expect(defaultGroups).toMatchObject({ problem: expect.stringContaining("uv.lock does not match") });
});

test.each<[Tree, string]>([
  [{ "uv.toml": 'required-version = "0.8.3"' }, "uv>=0.5.29,==0.8.3"],
  [{ "pyproject.toml": `${project}[tool.uv]\nrequired-version = ">=0.7, <0.8"` }, "uv>=0.5.29,>=0.7,<0.8"],
  [{ "uv.toml": 'required-version = "@ https://example.com"' }, "uv>=0.8,<1"],
])("with %j, pip installs %s", (files, requirement) => {
  expect(planWith(files).runner?.requirements).toEqual([requirement]);
});

test("the Python version in a Pipfile counts only if Pipenv installs the project", () => {
  const files = projectOf({ Pipfile: '[requires]\npython_version = "3.12"' });

  expect(wantedPython(files, ".", true).specifiers).toEqual(["==3.12.*"]);
  expect(wantedPython(files, ".").specifiers).toEqual([]);
});

test("an exported requirements file selects the groups that it lists", () => {
  const uvLock = `${privateLock}\n[[package]]\nname = "t"`;
  const { steps } = planOf({ "pyproject.toml": optional, "uv.lock": uvLock, "requirements.txt": "a==1\nt==1" });

  expect(steps[0]?.args.filter((arg) => /^--(group|extra)/.test(arg))).toEqual(["--group=unit-tests"]);
});

test.each<[string, Tree, string]>([
  ["src/requirements.txt", {}, "."],
  ["requirements/test.txt", { "setup.py": "" }, "."],
  ["api/requirements/test.txt", { "api/setup.py": "" }, "api"],
  ["api/pyproject.toml", {}, "api"],
])("the installer of %s with %j runs in %s", (file, files, directory) => {
  expect(planOf({ [file]: "", ...files }, { install: { file } }).directory).toBe(directory);
});

test("a member of a uv workspace is installed from the workspace's lock file", () => {
  const uvLock = '[manifest]\nmembers = ["api"]\n[[package]]\nname = "api"\nsource = { editable = "apps/api" }';
  const plan = planOf(
    { "uv.lock": uvLock, "apps/api/pyproject.toml": "" },
    { install: { file: "apps/api/pyproject.toml" } },
  );

  expect(plan.steps[0]?.args).toContain("--package=api");
});

test("Poetry is not asked for a main group that the project does not have", () => {
  const files = { "pyproject.toml": '[project]\nname = "a"\n[dependency-groups]\ndev = ["a"]', "poetry.lock": locked };

  expect(planOf(files, { install: { groups: ["dev"] } }).steps[0]?.args).toContain("--only=dev");
  expect(planOf(files).steps).toEqual([]);
});

test("a function's folder is not built, but the packages that it lists are", () => {
  const files = { "pyproject.toml": `${project}[build-system]`, "lib/setup.py": "" };

  expect(planOf(files).own.root).toMatchObject({ path: "." });
  expect(planOf(files, { isFunction: true }).own.root).toBeUndefined();
  expect(planOf({ ...files, "requirements.txt": "./lib[x]" }, { isFunction: true }).own.locals).toEqual([
    { path: "lib", isEditable: false, extras: ["x"] },
  ]);
});

test.each<[Tree, PlanOptions["install"], string]>([
  [{ "pyproject.toml": "[project" }, {}, "pyproject.toml is not valid"],
  [{ "pyproject.toml": '[project]\ndependencies = "a"' }, {}, "must be a list"],
  [{ "pyproject.toml": '[project]\ndependencies = ["a\\n--no-deps"]' }, {}, "must be a list"],
  [{ "pdm.lock": '[[package]]\nname = "c"' }, {}, "pdm.lock does not match pyproject.toml for a"],
  [{ "requirements.txt": "a", "uv.toml": "[" }, {}, "uv.toml is not valid"],
  [{ "uv.lock": '[[package]]\nname = "-e"\nversion = "1"' }, {}, "invalid entry"],
  [{ "uv.lock": privateLock, "requirements.txt": "a==2" }, {}, "uv.lock does not match requirements.txt for a"],
  [{ Pipfile: `[[source]]\nurl = "${url}"`, "requirements.txt": "a==2" }, {}, "pip would ignore"],
  [{ "pyproject.toml": `${project}[[tool.pdm.source]]\nurl = "${url}"` }, {}, "include pdm.lock"],
  [{ "pdm.toml": `[pypi.own]\nurl = "${url}"` }, {}, "include pdm.lock"],
  [
    { "src/requirements.txt": "" },
    { file: "requirements.txt" },
    "set install.file to pyproject.toml or src/requirements.txt",
  ],
  [
    { "pyproject.toml": optional },
    { groups: ["docs"] },
    'install.groups: "docs" is not one of the groups in pyproject.toml; use one of unit-tests, dev',
  ],
  [{ "pyproject.toml": optional }, { extras: ["dev"] }, "move it to install.groups"],
])("%j with %j is rejected", (files, install = {}, why) => {
  expect(() => planWith(files, { install })).toThrow(InstallFailedError);
  expect(() => planWith(files, { install })).toThrow(why);
});

test("pip.ini is read as pip reads it", () => {
  const text =
    "[install]\r\nFind_Links:\r\n  a\r\n# old\r\n  b\r\nno-index = yes\r\n[global]\r\nfind-links = c\r\n[list]\r\nno-index = no";

  expect(planWith({ "pip.ini": text }).pipOptions).toEqual(["--find-links=a", "--find-links=b", "--no-index"]);
});

test("an index in pip.conf is rejected if the project's tool would ignore it", () => {
  const files = { "pip.conf": "[global]\nindex-url = https://me@a.example/", Pipfile: '[packages]\na = "*"\n' };
  const Pipfile = `${files.Pipfile}[[source]]\nurl = "https://a.example"`;

  expect(() => planOf(files)).toThrow(/pip.conf .* pipenv/);
  expect(planOf({ ...files, Pipfile }).tool?.name).toBe("pipenv");
});

const requiring = (text: string): Tree => ({ "requirements.txt": text });

test.each<[Tree, string | undefined]>([
  [requiring("a @ git+https://example.com/a@main\n-e git+ssh://git@example.com/b.git#egg=b"), "a, b"],
  [requiring("git+https://ci:token@example.com/team/a.git@fix/b"), "a"],
  [requiring("a @ git+https://example.com/a@v1.2\ngit+https://example.com/b@c0ffee12#egg=b"), undefined],
  [requiring("-i https://example.com\na @ https://example.com/a-1.whl"), undefined],
  [requiring("a==1\nb>=1\nc==1.*\nd; os_name == 'posix'"), "b, c, d"],
  [{ ...requiring("A_b\n-c pins.txt"), "pins.txt": "a-b==1\nunused<2" }, undefined],
  [{}, "a, b"],
  [{ "uv.lock": publicLock }, undefined],
  [requiring("-e .[dev]\nb==1"), "a"],
  [{ ...requiring("-e .\n./lib"), "lib/pyproject.toml": '[project]\nname = "a"' }, "b"],
])("the unpinned requirements of %j are %s", (files, names) => {
  expect(/set for (.*), so/.exec(planWith(files).notes.join())?.[1]).toBe(names);
});

test.each([
  ["^3.10", [">=3.10,<4"]],
  ["~3.11.2", [">=3.11.2,==3.11.*"]],
  ["3.11 || 3.12.1", ["==3.11.*", "==3.12.1"]],
  [">=3.9 <3.13", [">=3.9,<3.13"]],
])("Poetry's Python version %s means %j", (constraint, specifiers) => {
  const files = { "pyproject.toml": `[tool.poetry.dependencies]\npython = "${constraint}"` };

  expect(wantedPython(projectOf(files), ".").specifiers).toEqual(specifiers);
});

test.each([
  ["# a comment\r\n3.12\r\n", "3.12"],
  ["cpython@3.11.4", "3.11.4"],
  ["my-environment", ""],
  ["2.7.18", "2.7.18"],
  ["pypy3.10-7.3.12", "pypy3.10"],
  ["3.13+freethreaded", "3.13t"],
  ["/usr/bin/python3.12", "3.12"],
])(".python-version with %j asks for %j", (text, pinned) => {
  expect(wantedPython(projectOf({ ".python-version": text }), "api").pinned).toBe(pinned);
});
