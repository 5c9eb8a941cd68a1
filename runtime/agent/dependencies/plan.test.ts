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
  ["python", { "pyproject.toml": '[project]\ndynamic = ["dependencies"]' }, "uv export"],
  ["python", { "pyproject.toml": `${project}[tool.uv.sources]\na = { path = "a" }` }, "sets tool.uv.sources"],
  ["python", { "pyproject.toml": '[tool.poetry.dependencies]\na = "^1"' }, "poetry export"],
  ["python", { "pyproject.toml": project, "uv.lock": '[[package]]\nname = "-e"\nversion = "1"' }, "invalid entry"],
  ["node", { "package.json": "{" }, "package.json is not valid"],
  ["node", { "package.json": manifest, "yarn.lock": "__metadata:\n" }, "create a package-lock.json"],
])("%s rejects %j", (language, files, why) => {
  expect(() => planInstall(language, files, "/d")).toThrow(InstallFailedError);
  expect(() => planInstall(language, files, "/d")).toThrow(why);
});
