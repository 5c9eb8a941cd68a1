import { expect, test } from "vitest";
import { sourceLimits } from "#api/sources/folder.ts";
import { tarGz } from "#runtime/artifacts/testing/archives.ts";
import { only } from "#stores/streams.ts";
import { readProject } from "./project.ts";
import { summarize } from "./summary.ts";

type Tree = Record<string, string>;

async function summaryOf(tree: Tree, links: Tree = {}) {
  const archive = tarGz(
    ...Object.entries(tree).map(([path, content]) => ({ path, content })),
    ...Object.entries(links).map(([path, linkpath]) => ({ path, linkpath, type: "SymbolicLink" })),
  );
  return summarize(await readProject(only(archive), sourceLimits));
}

const others: Tree = {
  "app.py": "",
  "deps/base.txt": "-c pins.txt",
  "deps/pins.txt": "-r base.txt",
  "wheels/a.whl": "",
};
const allPaths = Object.keys(others);
const project = '[project]\nname = "a"\nversion = "1"\nlicense = {file = "LICENSE"}\n';
const requiring = (text: string): Tree => ({ "requirements.txt": text });

test.each<[Tree, string[]]>([
  [requiring("\uFEFFa==1 \\\r\n --hash=sha256:0 # see ./b\r\nb[x]>=2; os_name == 'posix'\r\n"), []],
  [requiring("-i https://${TOKEN}@example.com/simple\na @ git+https://example.com/a@v1"), []],
  [requiring("-r deps/base.txt"), ["deps/base.txt", "deps/pins.txt"]],
  [requiring("./wheels/a.whl"), ["wheels/a.whl"]],
  [requiring("--no-index\n--find-links=wheels/\na"), ["wheels/a.whl"]],
  [requiring("--no-index --find-links wheels"), allPaths],
  [requiring("a @ file:wheels/a.whl"), allPaths],
  [requiring("-r ${FILE}"), allPaths],
  [requiring(".[test]"), allPaths],
  [{ ...requiring("-e ."), "setup.py": "" }, allPaths],
  [{ ...requiring("-e ."), "pyproject.toml": project }, allPaths.slice(1)],
  [{ ...requiring("a"), "pip.conf": "[global]\nfind-links = wheels" }, allPaths],
  [{ "pyproject.toml": project, "uv.lock": 'source = { editable = "." }\nx = { registry = "https://a.example" }' }, []],
  [{ "pyproject.toml": project, "poetry.lock": 'files = [{file = "a.whl", hash = "0"}]' }, []],
  [{ "pyproject.toml": `${project}[tool.uv.sources]\nb = {path = "wheels/a.whl"}` }, allPaths],
  [{ "pyproject.toml": `${project}dynamic = ["dependencies"]` }, allPaths],
])("%j is installed again after an edit of %j", async (projectFiles, expected) => {
  const tree = { ...projectFiles, ...others };
  const before = await summaryOf(tree);
  const relevant: string[] = [];
  for (const [path, text] of Object.entries(tree)) {
    const after = await summaryOf({ ...tree, [path]: `${text}\n# edited` });
    if (after.fingerprint !== before.fingerprint) relevant.push(path);
  }
  expect(relevant).toEqual([...Object.keys(projectFiles), ...expected]);
});

test.each([
  ["content/about.md", false],
  ["app/templates/page.html", false],
  ["app/new.py", false],
  ["app/new/__init__.py", true],
  ["other/new.py", true],
  ["new.py", true],
  ["app/fast.c", true],
])("adding %s to an editable project installs it again: %s", async (path, expected) => {
  const tree = { ...requiring("-e ."), "pyproject.toml": project, "app/__init__.py": "", "main.py": "" };
  const before = await summaryOf(tree);
  const after = await summaryOf({ ...tree, [path]: "" });
  expect(after.fingerprint !== before.fingerprint).toBe(expected);
});

test.each([
  ["./wheels/a.whl", "README.md", false],
  ["./wheels/a.whl", "wheels/a.whl", true],
  ["./wheels/a.whl", "wheels", true],
  ["-f wheels", "wheels/a.whl", true],
  ["-e lib", "lib/LICENSE", true],
  ["a", "poetry.toml", true],
])("with the requirement %s and the link %s, other files count: %s", async (requirement, link, expected) => {
  const tree = { ...requiring(requirement), "lib/pyproject.toml": project };
  const before = await summaryOf({ ...tree, other: "1" }, { [link]: "other" });
  const after = await summaryOf({ ...tree, other: "2" }, { [link]: "other" });
  expect(after.fingerprint !== before.fingerprint).toBe(expected);
});

test.each<[Tree, string | undefined]>([
  [requiring("a @ git+https://example.com/a@main\n-e git+ssh://git@example.com/b.git#egg=b"), "a, b"],
  [requiring("git+https://ci:token@example.com/team/a.git@fix/b"), "a"],
  [requiring("a @ git+https://example.com/a@v1.2\ngit+https://example.com/b@c0ffee12#egg=b"), undefined],
  [requiring("-i https://example.com\na @ https://example.com/a-1.whl"), undefined],
  [requiring("a==1\nb>=1\nc==1.*\nd; os_name == 'posix'"), "b, c, d"],
  [{ ...requiring("A_b\n-c pins.txt"), "pins.txt": "a-b==1\nunused<2" }, undefined],
  [{ "pyproject.toml": `${project}dependencies = ["a"]` }, "a"],
  [{ "pyproject.toml": `${project}dependencies = ["a", "b"]\n[tool.uv.sources]\nb = {path = "b"}` }, "a"],
  [{ "pyproject.toml": `${project}dependencies = ["a"]`, "uv.lock": "" }, undefined],
  [{ "requirements.txt": "-e .[dev]\nb==1", "pyproject.toml": `${project}dependencies = ["a", "b"]` }, "a"],
  [{ "requirements.txt": "./lib", "lib/pyproject.toml": `${project}dependencies = ["a", "b==1"]` }, "a"],
])("the unpinned requirements of %j are %s", async (tree, names) => {
  expect((await summaryOf(tree)).warning?.match(/set for (.*), so/)?.[1]).toBe(names);
});

test("a project without a dependency file is an error", async () => {
  await expect(summaryOf({ "app/requirements.txt": "a" })).rejects.toThrow("in its top directory");
});
