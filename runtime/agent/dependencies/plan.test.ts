import { expect, test } from "vitest";
import { type DependencyFiles, InstallFailedError, type Language, planInstall } from "./plan.ts";

const project = '[project]\ndependencies = ["a>=1", "b[x] ; os_name == \'posix\'"]\n';
const manifest = '{"dependencies": {"a": "1"}}';

test.each<[Language, DependencyFiles]>([
  ["python", {}],
  ["python", { "requirements.txt": "# nothing yet\n\n" }],
  ["python", { "pyproject.toml": "[tool.ruff]\nline-length = 100" }],
  ["node", {}],
  ["node", { "package.json": '{"type": "module", "devDependencies": {"a": "1"}}' }],
])("%s needs no installer for %j", (language, files) => {
  expect(planInstall(language, files, "/d")).toBeUndefined();
});

test("requirements.txt takes precedence over pyproject.toml", () => {
  const plan = planInstall("python", { "requirements.txt": "a", "pyproject.toml": "not TOML" }, "/d");
  expect(plan?.args.slice(-2)).toEqual(["-r", "requirements.txt"]);
});

test.each([
  ["pylock.toml", '[[packages]]\nname = "a"\nversion = "1.2"\nmarker = "x"', "a==1.2 ; (x)"],
  ["uv.lock", '[[package]]\nname = "a"\nversion = "1.2"\nresolution-markers = ["x", "y"]', "a==1.2 ; (x) or (y)"],
  ["uv.lock", '[[package]]\nname = "app"\n[[package]]\nname = "a"\nversion = "1.2"', "a==1.2"],
  ["poetry.lock", '[[package]]\nname = "a"\nversion = "1.2"\nmarkers = { main = "x", dev = "y" }', "a==1.2 ; (x)"],
])("the versions in %s become constraints", (lock, text, constraints) => {
  expect(planInstall("python", { "pyproject.toml": project, [lock]: text }, "/d")?.write).toEqual({
    "requirements.txt": "a>=1\nb[x] ; os_name == 'posix'",
    "constraints.txt": constraints,
  });
});

test.each([
  ["other", "npm install"],
  ["package-lock.json", "npm ci"],
  ["npm-shrinkwrap.json", "npm ci"],
  ["yarn.lock", "npm install"],
  ["pnpm-lock.yaml", "pnpm install"],
])("package.json with the file %s is installed with %s", (lock, command) => {
  const plan = planInstall("node", { "package.json": manifest, [lock]: "" }, "/d");
  expect(`${plan?.tool} ${plan?.args[0]}`).toBe(command);
});

test.each<[Language, DependencyFiles, string]>([
  ["python", { "pyproject.toml": "[project" }, "pyproject.toml is not valid"],
  ["python", { "pyproject.toml": '[project]\ndependencies = "a"' }, "must be a list"],
  ["python", { "pyproject.toml": '[project]\ndependencies = ["a\\n--no-deps"]' }, "must be a list"],
  [
    "python",
    { "pyproject.toml": project, "pdm.lock": '[[package]]\nname = "c"' },
    "pdm.lock does not match pyproject.toml for a",
  ],
  ["python", { "requirements.txt": "a", "uv.toml": "[" }, "uv.toml is not valid"],
  ["node", { "package.json": manifest, ".yarnrc.yml": "npmRegistryServer: x" }, "create a package-lock.json"],
  ["python", { "pyproject.toml": project, "uv.lock": '[[package]]\nname = "-e"\nversion = "1"' }, "invalid entry"],
  ["node", { "package.json": manifest, "pnpm-workspace.yaml": "registry: x" }, "include pnpm-lock.yaml"],
  ["node", { "package.json": "{" }, "package.json is not valid"],
  ["node", { "package.json": manifest, "yarn.lock": "__metadata:\n" }, "create a package-lock.json"],
])("%s rejects %j", (language, files, why) => {
  expect(() => planInstall(language, files, "/d")).toThrow(InstallFailedError);
  expect(() => planInstall(language, files, "/d")).toThrow(why);
});

const url = "https://packages.example.com/simple";
const locked = '[[package]]\nname = "A"\nversion = "1.0"\n';
const uvLock = `${locked}source = { registry = "${url}" }`;
/** Returns the plan for a container whose pip uses PyPI. */
function onPyPI(files: DependencyFiles) {
  const plan = planInstall("python", { "pyproject.toml": project, ...files }, "/d");
  return plan?.precondition?.command.at(-1)?.includes(url) ? plan.precondition.fallbackPlan() : plan;
}

test.each<[string, DependencyFiles]>([
  ["pip", { "uv.lock": `${locked}source = { registry = "https://pypi.org/simple" }` }],
  ["pip", { "uv.lock": uvLock, "requirements.txt": "a==1 \\\n  --hash=sha256:0" }],
  ["uv", { "uv.lock": uvLock, "requirements.txt": "a==1" }],
  ["uv", { "uv.lock": `${locked}source = { git = "${url}" }` }],
  ["uv", { "uv.toml": `[pip]\nextra-index-url = ["${url}"]` }],
  ["uv", { "uv.toml": 'find-links = ["wheels"]' }],
  ["uv", { "pyproject.toml": `${project}[tool.uv.sources]\na = { path = "a" }` }],
  ["uv", { "pylock.toml": `[[packages]]\nname = "a"\nwheels = [{ url = "${url}/a.whl" }]` }],
  ["poetry", { "poetry.lock": `${locked}source = { type = "legacy", url = "${url}" }` }],
  ["poetry", { "pyproject.toml": '[tool.poetry.dependencies]\na = "^1"' }],
  ["pdm", { "pdm.lock": locked }],
  ["pipenv", { "Pipfile.lock": '{"default": {"a": {"version": "==1"}}}' }],
])("%s installs %j", (name, files) => {
  expect(onPyPI(files)?.name).toBe(name);
});

test.each<[DependencyFiles, string]>([
  [{ "uv.lock": uvLock }, "uv.lock does not match requirements.txt for a"],
  [{ Pipfile: `[[source]]\nurl = "${url}"` }, "pip would ignore"],
])("requirements.txt without hashes is rejected beside %j", (files, why) => {
  expect(() => onPyPI({ ...files, "requirements.txt": "a==2" })).toThrow(why);
});

test.each<DependencyFiles>([
  { "pyproject.toml": `${project}[[tool.pdm.source]]\nurl = "${url}"` },
  { "pdm.toml": `[pypi.own]\nurl = "${url}"` },
])("PDM needs a lock file for %j", (files) => {
  expect(() => onPyPI(files)).toThrow("include pdm.lock");
});

test("pip.ini is read as pip reads it", () => {
  const text =
    "[install]\r\nFind_Links:\r\n  a\r\n# old\r\n  b\r\nno-index = yes\r\n[global]\r\nfind-links = c\r\n[list]\r\nno-index = no";
  const plan = planInstall("python", { "pyproject.toml": project, "pip.ini": text }, "/d");
  expect(plan?.args.slice(-3)).toEqual(["--find-links=a", "--find-links=b", "--no-index"]);
});

test("an index in pip.conf is rejected if the project's tool would ignore it", () => {
  const files = { "pip.conf": "[global]\nindex-url = https://me@a.example/", Pipfile: '[packages]\na = "*"\n' };
  expect(() => planInstall("python", files, "/d")).toThrow(/pip.conf .* pipenv/);
  const Pipfile = `${files.Pipfile}[[source]]\nurl = "https://a.example"`;
  expect(planInstall("python", { ...files, Pipfile }, "/d")?.name).toBe("pipenv");
});
