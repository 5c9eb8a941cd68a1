/** Which edits install the third-party packages again. */
import { expect, test } from "vitest";
import { type PlanOptions, planOf, type Tree } from "./testing/plans.ts";

const others: Tree = {
  "app.py": "",
  "deps/base.txt": "-c pins.txt",
  "deps/pins.txt": "-r base.txt",
  "wheels/a.whl": "",
};
const allPaths = Object.keys(others);
const project = '[project]\nname = "a"\nversion = "1"\nlicense = {file = "LICENSE"}\n';
const requiring = (text: string): Tree => ({ "requirements.txt": text });
const uvLock = (source: string): Tree => ({
  "pyproject.toml": project,
  "uv.lock": `[[package]]\nname = "b"\nsource = { ${source} }`,
});

const filesOf = (tree: Tree, options?: PlanOptions): string => JSON.stringify(planOf(tree, options).files);

test.each<[Tree, string[]]>([
  [requiring("a==1 \\\r\n --hash=sha256:0 # see ./b\r\nb[x]>=2; os_name == 'posix'\r\n"), []],
  [requiring("-i https://${TOKEN}@example.com/simple\na @ git+https://example.com/a@v1"), []],
  [requiring("-f /opt/wheels\na @ file:///opt/a.whl"), []],
  [requiring("-r deps/base.txt"), ["deps/base.txt", "deps/pins.txt"]],
  [requiring("./wheels/a.whl"), ["wheels/a.whl"]],
  [requiring("a @ file:wheels/a.whl"), ["wheels/a.whl"]],
  [requiring("--no-index\n--find-links=wheels/\na"), ["wheels/a.whl"]],
  [requiring("--no-index --find-links wheels"), allPaths],
  [requiring("-r ${FILE}"), allPaths],
  [{ ...requiring(".[test]"), "setup.py": "" }, []],
  [{ ...requiring("-e ."), "pyproject.toml": project }, []],
  [{ ...requiring(". ; os_name == 'posix'"), "pyproject.toml": project }, allPaths],
  [{ ...requiring("a"), "pip.conf": "[global]\nfind-links = wheels" }, ["wheels/a.whl"]],
  [uvLock('editable = "."'), []],
  [{ ...uvLock('directory = "deps"'), "deps/pyproject.toml": project }, []],
  [uvLock('path = "wheels/a.whl"'), ["wheels/a.whl"]],
  [uvLock('registry = "wheels"'), ["wheels/a.whl"]],
  [{ "pyproject.toml": project, "poetry.lock": 'files = [{file = "a.whl", hash = "0"}]' }, []],
  [{ "pyproject.toml": `${project}[tool.uv.sources]\nb = {path = "wheels/a.whl"}` }, allPaths],
  [{ "pyproject.toml": `${project}dynamic = ["dependencies"]` }, []],
])("%j is installed again after an edit of %j", (projectFiles, expected) => {
  const tree = { ...projectFiles, ...others };
  const changes = (path: string) => filesOf({ ...tree, [path]: `${tree[path]}\n# edited` }) !== filesOf(tree);

  expect(allPaths.filter(changes)).toEqual(expected);
  expect(planOf(tree).notes.some((note) => note.includes("every edit"))).toBe(expected === allPaths);
});

test("the settings of a linter do not count, but those of the installer do", () => {
  const withSettings = (text: string) => filesOf({ ...uvLock('editable = "."'), "pyproject.toml": project + text });

  expect(withSettings("[tool.ruff]\nline-length = 100")).toBe(withSettings(""));
  expect(withSettings("[tool.uv]\nno-binary = true")).not.toBe(withSettings(""));
});

test.each([
  ["./wheels/a.whl", "README.md", false],
  ["./wheels/a.whl", "wheels/a.whl", true],
  ["./wheels/a.whl", "wheels", true],
  ["-f wheels", "wheels/b.whl", true],
  ["-e lib", "lib/LICENSE", false],
])("with the requirement %s and the link %s, other files count: %s", (requirement, link, expected) => {
  const tree = { ...requiring(requirement), "lib/pyproject.toml": project, "wheels/a.whl": "" };
  const withOther = (other: string) => filesOf({ ...tree, other }, { links: [link] });

  expect(withOther("1") !== withOther("2")).toBe(expected);
});

test.each<Tree>([
  requiring("-e ../common"),
  requiring("-r ../common/requirements.txt"),
  requiring("common @ file:../common"),
  uvLock('editable = "../common"'),
  { "pyproject.toml": '[tool.poetry.dependencies]\ncommon = {path = "../common"}' },
])("%j is rejected, because its path leaves the source", (tree) => {
  expect(() => planOf(tree)).toThrow(/refers to \.\.\/common.*outside the source/);
});
