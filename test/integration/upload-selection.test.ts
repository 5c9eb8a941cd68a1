/** Both SDKs select the files that Git selects. Set FAST_CHECK_SEED to try other layouts. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { appendFile, mkdir, rm, symlink, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { packFolder } from "#sdk/source/pack-folder.ts";
import { folderOf } from "#test/support/folders.ts";
import { errorMessage } from "#util/error-message.ts";

interface Selection {
  readonly files?: readonly string[];
  readonly leftOut?: Readonly<Record<string, string>>;
  readonly error?: string;
}

const python = execFileSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" }).trim();

/** The empty package skips `__init__.py`, so the program needs none of the SDK's dependencies. */
const pythonProgram = `
import json, sys, types
sys.modules["kruntimes"] = types.ModuleType("kruntimes")
sys.modules["kruntimes"].__path__ = [sys.argv[1]]
from kruntimes.source import SourceFolderError, pack_folder
def select(folder):
    try:
        packed = pack_folder(folder)
        return {"files": packed.files, "leftOut": dict(packed.left_out)}
    except SourceFolderError as error:
        return {"error": str(error)}
print(json.dumps([select(folder) for folder in sys.argv[2:]]))`;

const selectInTypeScript = (folder: string): Promise<Selection> =>
  packFolder(folder).then(
    ({ files, leftOut }) => ({ files, leftOut: Object.fromEntries(leftOut.map(({ path, reason }) => [path, reason])) }),
    (error: unknown) => ({ error: errorMessage(error) }),
  );

/** Returns the selection for each folder, after checking that both SDKs agree on it. */
async function select(...folders: string[]): Promise<Selection[]> {
  const sources = join(import.meta.dirname, "../../sdk/python/src/kruntimes");
  const printed = execFileSync(python, ["-B", "-c", pythonProgram, sources, ...folders], { encoding: "utf8" });
  const selections = await Promise.all(folders.map(selectInTypeScript));
  expect(JSON.parse(printed)).toEqual(selections);
  return selections;
}

const git = (cwd: string, ...args: string[]): string =>
  execFileSync("git", ["-c", "user.name=t", "-c", "user.email=t@example.com", ...args], {
    cwd,
    encoding: "utf8",
    stdio: "pipe",
  });
const listed = (cwd: string, ...options: string[]): string[] =>
  git(cwd, "ls-files", "-z", ...options)
    .split("\0")
    .filter(Boolean)
    .sort();
const empty = (...paths: string[]) => Object.fromEntries(paths.map((path) => [path, ""]));

async function repositoryOf(files: Readonly<Record<string, string>>): Promise<string> {
  const root = await folderOf(files);
  git(root, "init", "--quiet", "--template=");
  return root;
}

let globalIgnoreFile = "";
beforeEach(async () => {
  const home = await folderOf({ "git/ignore": "personal\n" });
  globalIgnoreFile = `${home}/git/ignore`;
  for (const name of ["HOME", "XDG_CONFIG_HOME"]) vi.stubEnv(name, home);
});
afterEach(() => vi.unstubAllEnvs());

describe("generated layouts", () => {
  const directory = fc.constantFrom("a", "b", "lib", "a.d");
  const directories = fc.array(directory, { maxLength: 3 });
  const file = fc.constantFrom("x", "X", "x.py", "y.pem", "é", "1", "-", "]", "[x", "#x", "!x", "x ", "*", ":x");
  const wildcard = fc.constantFrom(
    ...["*", "*", "**", "**", "***", "?", "??", "*.py", "*.p*", "a*", "[ab]", "[!a]", "[^x]*", "[a-x]", "[x-a]"],
    ...["[]x]", "[!]]", "[x-]", "[]", "[!]", "[[:digit:]]", "[[:upper:]-]", "[[:punct:]]*", "[[:no:]x]", "[\\]]"],
    ...["\\#x", "\\!x", "x\\ ", "\\*", "x\\"],
  );
  const pattern = fc
    .tuple(
      fc.constantFrom("", "", "", "!", "!", "/", "!/"),
      fc.array(fc.oneof(directory, file, wildcard, wildcard), { minLength: 1, maxLength: 3 }),
      fc.constantFrom("", "", "", "/", "/", "  ", "\r"),
    )
    .map(([start, segments, end]) => start + segments.join("/") + end);
  const patterns = fc.array(pattern, { minLength: 1, maxLength: 6 }).map((lines) => lines.join("\n"));
  const layout = fc.record({
    files: fc.array(fc.tuple(directories, file), { minLength: 10, maxLength: 20 }),
    top: patterns,
    nested: fc.array(fc.tuple(directories, patterns), { maxLength: 3 }),
  });
  // All layouts are in one folder, so that they share a few Git processes.
  const files = Object.fromEntries(
    fc
      .sample(layout, 40)
      .flatMap(({ files, top, nested }, index) => [
        ...files.map(([parents, name]) => [join(`${index}`, ...parents, name), ""]),
        ...nested.map(([parents, text]) => [join(`${index}`, ...parents, ".gitignore"), text]),
        [`${index}/.gitignore`, top],
      ]),
  );

  test("outside a repository, an upload has the files that Git would add with the same .gitignore files", async () => {
    const root = await folderOf(files);
    const [selection] = await select(root);
    git(root, "init", "--quiet");
    expect(selection?.files?.toSorted()).toEqual(listed(root, "--others", "--exclude-per-directory=.gitignore"));
  });

  test("in a repository, it has the files that Git tracks or would add", async () => {
    const root = await repositoryOf({ ...files, ".gitignore": "*/lib/x\n", ".git/info/exclude": "a.d/\n*.pem\n" });
    await writeFile(globalIgnoreFile, "x.py\n/*/b/\n");
    const tracked = Object.keys(files).filter((_, index) => index % 3 === 0);
    git(root, "update-index", "--add", "--", ...tracked);
    const expected = (folder: string) => listed(folder, "--cached", "--others", "--exclude-standard");

    const folders = ["", "0", "1", "2", "3"].map((name) => join(root, name)).filter((at) => expected(at).length > 0);
    const selections = await select(...folders);
    expect(selections.map((selection) => selection.files?.toSorted())).toEqual(folders.map(expected));
  });
});

test("Git's other ignore files apply to untracked files, and the reason is reported", async () => {
  const files = empty("app", "mine", "personal", "docs/personal", "tracked.log", "notes/personal");
  const root = await repositoryOf({ ...files, ".gitignore": "*.log", ".git/info/exclude": "mine" });
  await mkdir(`${root}/empty/too`, { recursive: true });
  git(root, "add", "--force", "docs/personal", "tracked.log");
  expect(await select(root)).toEqual([
    {
      files: [".gitignore", "app", "docs/personal", "tracked.log"],
      leftOut: {
        ".git": "Git data",
        mine: "ignored by Git",
        notes: "ignored by Git",
        personal: "ignored by Git",
      },
    },
  ]);
});

test("a symbolic link does not bring in an ignored file", async () => {
  const files = empty("config/base", "config/production", "config/personal", "config/unused", "private/key");
  const root = await repositoryOf({ ...files, ".gitignore": "config/production\nprivate/" });
  const links = { alias: "config", chain: "key", folder: "private", key: "private/key", mine: "config/personal" };
  for (const [name, target] of Object.entries(links)) await symlink(target, join(root, name));
  const [selection] = await select(root);
  expect(selection?.files).toEqual([".gitignore", "alias/base", "alias/unused", "config/base", "config/unused"]);
  expect(selection?.leftOut).toMatchObject({ key: "links to an ignored file", "alias/personal": "ignored by Git" });
});

test("submodules and nested repositories are included, without the files that they ignore", async () => {
  const library = await repositoryOf(empty("code"));
  git(library, "add", ".");
  git(library, "commit", "--quiet", "--message=one");
  const nested = { ...empty("nested/code", "nested/mine", "nested/test.pem"), "nested/.git/info/exclude": "mine" };
  const root = await repositoryOf({ ...nested, ".gitignore": "*.pem" });
  git(`${root}/nested`, "init", "--quiet");
  for (const name of ["module", "copied"])
    git(root, "-c", "protocol.file.allow=always", "submodule", "add", library, name);
  await rm(`${root}/copied/.git`);
  await writeFile(`${root}/module/personal`, "");
  const [selection] = await select(root);
  expect(selection?.files).toEqual([
    ".gitignore",
    ".gitmodules",
    "copied/code",
    "module/code",
    "nested/code",
    "nested/test.pem",
  ]);
});

test("an ignored folder can be the source", async () => {
  const files = empty("dist/app.js", "dist/web/app.js", "dist/web/.env", "dist/.env.test", "personal/app");
  const root = await repositoryOf({ ...files, ".gitignore": "dist/\n*.js" });
  git(root, "add", "--force", "dist/.env.test");
  const selections = await select(`${root}/dist`, `${root}/dist/web`, `${root}/personal`);
  expect(selections.map(({ files }) => files)).toEqual([[".env.test", "app.js", "web/app.js"], ["app.js"], ["app"]]);
});

test("a tracked file is uploaded whatever its name is, but its untracked neighbors are not", async () => {
  const tracked = [".secrets/README", "node_modules/patched/a.js", "tests/.env.test", "tests/venv/pyvenv.cfg"];
  const root = await repositoryOf({
    ...empty(...tracked, ".env", ".secrets/key", "deleted", "node_modules/other/a.js", "tests/venv/lib"),
    ".gitignore": "!.env",
  });
  git(root, "add", "deleted", ...tracked);
  await rm(`${root}/deleted`);
  expect(await select(root)).toEqual([
    {
      files: [".gitignore", ...tracked],
      leftOut: {
        ".env": "may contain secrets",
        ".git": "Git data",
        ".secrets/key": "may contain secrets",
        "node_modules/other": "installed packages",
        "tests/venv/lib": "virtual environment",
      },
    },
  ]);
});

test.each(["", "1"])("what a sparse checkout or a submodule lacks is reported (other owner: %j)", async (isForeign) => {
  const root = await repositoryOf(empty("app/main", "data/a.csv"));
  git(root, "add", ".");
  await mkdir(`${root}/app/module`);
  git(root, "update-index", "--add", "--cacheinfo", `160000,${"1".repeat(40)},app/module`);
  git(root, "commit", "--quiet", "--message=one");
  git(root, "sparse-checkout", "set", "app");
  vi.stubEnv("GIT_TEST_ASSUME_DIFFERENT_OWNER", isForeign);
  expect(await select(root)).toEqual([
    {
      files: ["app/main"],
      leftOut: { ".git": "Git data", "app/module": "not checked out", "data/a.csv": "not checked out" },
    },
  ]);
});

test.each([
  ["the repository belongs to another user", "GIT_TEST_ASSUME_DIFFERENT_OWNER", "1"],
  ["a Git hook selects another repository", "GIT_DIR", "/nowhere"],
])("Git also decides if %s", async (_, variable, value) => {
  const files = empty("src/app", "src/mine", "src/personal", "src/a.log", "src/tracked.log");
  const root = await repositoryOf({ ...files, ".gitignore": "*.log", ".git/info/exclude": "/src/mine" });
  git(root, "add", "--force", "src/tracked.log");
  git(root, "update-index", "--split-index");
  vi.stubEnv(variable, value);
  expect(await select(`${root}/src`)).toMatchObject([{ files: ["app", "tracked.log"] }]);
});

test("without Git, a repository is rejected, and .gitignore applies to any other folder", async () => {
  const files = { ...empty("app", "a.log"), ".gitignore": "*.log" };
  const folders = [await repositoryOf(files), await folderOf(files)];
  vi.stubEnv("PATH", "/nowhere");
  expect(await select(...folders)).toMatchObject([
    { error: expect.stringContaining("Git is not installed") },
    { files: [".gitignore", "app"] },
  ]);
});

test("a worktree whose repository is missing is rejected", async () => {
  const root = await folderOf({ app: "", ".git": "gitdir: /nowhere" });
  expect((await select(root))[0]?.error).toContain("not a git repository");
});

test("a linked worktree uses the shared exclude file, even if it belongs to another user", async () => {
  const root = await repositoryOf({ app: "", ".git/info/exclude": "mine\napp" });
  git(root, "add", "--force", "app");
  git(root, "commit", "--quiet", "--message=one");
  git(root, "worktree", "add", "--quiet", "linked");
  await writeFile(`${root}/linked/mine`, "");
  vi.stubEnv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1");
  expect(await select(`${root}/linked`)).toMatchObject([{ files: ["app"] }]);
});

test("Git starts no program that the repository configures", async () => {
  const root = await repositoryOf(empty("src/app"));
  const marker = join(await folderOf({}), "started");
  // Git tries to fetch this missing file when it checks whether src/app is ignored.
  git(root, "update-index", "--add", "--cacheinfo", `100644,${"1".repeat(40)},src/.gitignore`);
  git(root, "update-index", "--skip-worktree", "src/.gitignore");
  git(root, "config", "remote.origin.url", root);
  git(root, "config", "remote.origin.promisor", "true");
  for (const key of ["remote.origin.uploadpack", "core.fsmonitor"]) git(root, "config", key, `touch ${marker}; false`);
  await select(root);
  expect(existsSync(marker)).toBe(false);
});

test("nothing is uploaded if Git cannot read the user's configuration", async () => {
  const root = await repositoryOf(empty("app"));
  await writeFile(join(globalIgnoreFile, "../config"), "[");
  expect((await select(root))[0]?.error).toMatch(/^could not ask Git which files of .* to upload: .*bad config/);
});

test("a large file is rejected if it cannot fit, and accepted if it compresses well", async () => {
  const block = randomBytes(2 ** 20);
  const [model, padded] = [await folderOf({}), await folderOf({ data: block })];
  for (let index = 0; index < 90; index++) await appendFile(`${model}/model.bin`, block);
  await truncate(`${padded}/data`, 65 * 2 ** 20 + 1);
  expect(await select(model)).toEqual([
    { error: expect.stringContaining("64 MiB compressed; its largest files are model.bin (90 MiB)") },
  ]);
  const { archive } = await packFolder(padded);
  expect(execFileSync("tar", ["-tvzf", "-"], { input: archive, encoding: "utf8" })).toContain(` ${65 * 2 ** 20 + 1} `);
}, 60_000);
