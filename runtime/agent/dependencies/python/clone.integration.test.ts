/** Seals and clones environments whose packages are written by hand. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { lstat, mkdir, mkdtemp, readFile, realpath, rename, rm, stat, symlink, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { folderOf } from "#test/support/folders.ts";
import { programs } from "./gen/programs.gen.ts";

const run = promisify(execFile);
const python = async (path: string, code: string) => (await run(path, ["-c", code])).stdout.trim();

async function addPackage(environment: string, name: string, version: string, more: Record<string, string> = {}) {
  const site = await python(`${environment}/bin/python`, "import site; print(site.getsitepackages()[0])");
  const info = `${name}-${version}.dist-info`;
  const files = {
    [`${name}/__init__.py`]: `version = "${version}"`,
    [`${info}/METADATA`]: `Name: ${name}\nVersion: ${version}`,
    ...more,
  };
  const record = [...Object.keys(files), `${info}/RECORD`].map((path) => `${path},,\n`).join("");

  for (const [path, text] of Object.entries({ ...files, [`${info}/RECORD`]: record })) {
    await mkdir(dirname(`${site}/${path}`), { recursive: true });
    await writeFile(`${site}/${path}`, text);
  }
}

async function installation(...packages: [name: string, version: string, more?: Record<string, string>][]) {
  const cwd = await folderOf({});
  await run("python3", ["-m", "venv", "--without-pip", "venv"], { cwd });
  for (const one of packages) await addPackage(`${cwd}/venv`, ...one);

  const request = JSON.stringify({ summary: {}, remove: [] });
  await run("python3", ["-c", programs["seal_installation.py"], request], {
    cwd,
    env: { ...process.env, TMPDIR: cwd },
  });
  return cwd;
}

interface CloneOptions {
  readonly limit?: string;
  readonly shared?: string[];
  readonly earlierPaths?: string[];
  readonly isSpare?: boolean;
  readonly mayLink?: boolean;
}

function clone(
  environment: string,
  installations: string[],
  { limit = "unlimited", shared = [], ...more }: CloneOptions = {},
) {
  const request = JSON.stringify({
    environment,
    project: environment,
    installations,
    ids: installations,
    shared: installations.map((_, index) => (index === 0 ? shared : [])),
    generated: "keep",
    earlierPaths: [],
    isSpare: false,
    mayLink: true,
    ...more,
  });
  return run("sh", ["-c", `ulimit -f ${limit}; exec python3 -c "$0" "$1"`, programs["clone_environment.py"], request]);
}

const versionsIn = (environment: string) =>
  python(
    `${environment}/bin/python`,
    "import a, b; from importlib.metadata import version as v; print(a.version, v('a'), b.version, v('b'))",
  );

test("the project's own package replaces a third-party package of the same name", async () => {
  const environment = await folderOf({});

  await clone(environment, [await installation(["a", "1"], ["b", "1"]), await installation(["b", "2"])]);

  expect(await versionsIn(environment)).toBe("1 1 2 2");
});

test("a job keeps its own packages when it gets another installation", async () => {
  const environment = await folderOf({});
  await clone(environment, [await installation(["a", "1"])]);
  await addPackage(environment, "b", "9");

  await clone(environment, [await installation(["a", "2"], ["b", "2"])]);

  expect(await versionsIn(environment)).toBe("2 2 9 9");
});

test("an interrupted clone leaves no truncated file", async () => {
  const environment = await folderOf({});
  const data = "x".repeat(200_000);
  const installations = [await installation(["a", "1", { "../../../share/table.txt": data }])];

  await expect(clone(environment, installations, { limit: "100" })).rejects.toThrow();
  await clone(environment, installations);

  expect(await readFile(`${environment}/share/table.txt`, "utf8")).toBe(data);
});

test("an import uses the copied bytecode, and changes nothing", async () => {
  const environment = await folderOf({});
  await clone(environment, [await installation(["a", "1"])]);

  const { stderr } = await run(`${environment}/bin/python`, ["-v", "-c", "import a"]);

  expect(stderr).toMatch(/a\/__pycache__\/__init__.*\.pyc matches/);
  expect((await lstat(await python(`${environment}/bin/python`, "import a; print(a.__file__)"))).isFile()).toBe(true);
});

test("the environment of another job keeps the common packages, and loses every other file", async () => {
  const folder = await folderOf({});
  const [first, second] = [`${folder}/first`, `${folder}/${"second".repeat(40)}`];
  const script = "#!@ENVIRONMENT@/bin/python\nimport sys; print(sys.prefix)";
  const common = await installation(["a", "1", { "../../../bin/prefix": script, "../../../large.so": "" }]);
  await mkdir(first);
  await clone(first, [common, await installation(["old", "1", { "old/deep/data.txt": "" }])], { shared: ["large.so"] });
  const moduleIn = (environment: string) => python(`${environment}/bin/python`, "import a; print(a.__file__)");
  const { ctimeMs } = await stat(await moduleIn(first));

  await rename(first, second);
  await clone(second, [common, await installation(["b", "2"])], { shared: ["large.so"] });

  expect(await versionsIn(second)).toBe("1 1 2 2");
  expect(await stat(await moduleIn(second))).toMatchObject({ ctimeMs });
  await expect(python(`${second}/bin/python`, "import old")).rejects.toThrow("No module named");
  expect((await run("sh", ["-c", 'chmod +x "$0" && "$0"', `${second}/bin/prefix`])).stdout.trim()).toBe(second);
  expect(await realpath(`${second}/large.so`)).toBe(await realpath(`${common}/venv/large.so`));
});

test("on tmpfs, the next job does not get an edit that was made through a memory map", async () => {
  const environment = await mkdtemp("/dev/shm/kruntimes-");
  onTestFinished(() => rm(environment, { recursive: true }));
  const packages = await installation(["a", "1", { "../../../data": "1", "../../../template": "1 @ENVIRONMENT@" }]);
  await mkdir(`${packages}/bundled`);
  await writeFile(`${packages}/bundled/data`, "1");
  await clone(environment, [packages]);
  const paths = ["data", "template", "kruntimes/0/bundled/data"].map((path) => `${environment}/${path}`);
  const edit = `import mmap\nfor path in ${JSON.stringify(paths)}:\n  with open(path, "r+b") as file: mmap.mmap(file.fileno(), 0)[0] += 1`;
  await python("python3", edit);

  await clone(environment, [packages], { isSpare: true });

  expect(await Promise.all(paths.map((path) => readFile(path, "utf8")))).toEqual(["1", `1 ${environment}`, "1"]);
});

test("without confinement, a large file is a copy, also after a move from a confined Pod", async () => {
  const [fresh, moved] = [await folderOf({}), await folderOf({})];
  const packages = await installation(["a", "1", { "../../../large.so": "1" }]);
  await clone(moved, [packages], { shared: ["large.so"] });

  for (const environment of [fresh, moved]) {
    await clone(environment, [packages], { shared: ["large.so"], mayLink: false });
    expect((await lstat(`${environment}/large.so`)).isFile()).toBe(true);
  }
});

test("an environment that a step has created again gets no packages, and still moves", async () => {
  const folder = await folderOf({});
  const [first, second] = [`${folder}/first`, `${folder}/second`];
  await run("python3", ["-m", "venv", "--without-pip", first]);
  await rename(first, second);

  await clone(second, [await installation(["a", "1"])], { earlierPaths: [first, first] });

  await expect(python(`${second}/bin/python`, "import a")).rejects.toThrow("No module named");
  expect(await readFile(`${second}/bin/activate`, "utf8")).toContain(second);
});

test("an environment of release 0.5.0 gets real files, and keeps what its job has changed", async () => {
  const environment = await folderOf({});
  const packages = await installation(["a", "1"], ["b", "1"], ["removed", "1"]);
  // That release listed modules and folders of bytecode as links, and made them lead through `kruntimes/0`.
  const asEarlierRelease = `
import json, os, shutil, sys
top, environment = sys.argv[1:]
files = json.load(open(f"{top}/files.json"))
listing = files["venv"]
listing["links"] = [path for path in listing["copies"] + listing["folders"] if path.endswith((".py", "__pycache__"))]
for kind in ("copies", "folders"):
    listing[kind] = [path for path in listing[kind] if "__pycache__" not in path and not path.endswith(".py")]
json.dump(files, open(f"{top}/files.json", "w"))

os.chdir(environment)
for path in listing["links"]:
    shutil.rmtree(path) if os.path.isdir(path) else os.unlink(path)
    os.symlink("../" * path.count("/") + f"kruntimes/0/venv/{path}", path)
shutil.rmtree(files["site"] + "/removed")
state = json.load(open("kruntimes/state.json"))
del state["hasCopies"]
os.unlink("kruntimes/0")
os.symlink(top, "kruntimes/0")
json.dump(state, open("kruntimes/state.json", "w"))`;
  await clone(environment, [packages]);
  await run("python3", ["-c", asEarlierRelease, packages, environment]);
  const isLinked = "import a, os; print(os.path.islink(a.__file__), os.path.islink(os.path.dirname(a.__cached__)))";
  expect(await python(`${environment}/bin/python`, isLinked)).toBe("True True");

  await clone(environment, [packages]);
  expect(await python(`${environment}/bin/python`, isLinked)).toBe("False False");
  await expect(python(`${environment}/bin/python`, "import removed")).rejects.toThrow("No module named");

  await clone(environment, [await installation(["b", "2"])]);
  await expect(python(`${environment}/bin/python`, "import a")).rejects.toThrow("No module named");

  const fresh = await folderOf({});
  await clone(fresh, [packages]);
  expect(existsSync(await python(`${fresh}/bin/python`, "import a; print(a.__cached__)"))).toBe(true);
  expect(await python(`${fresh}/bin/python`, isLinked)).toBe("False False");
});

test("an installation and an environment of release 0.6.0 can be used and replaced", async () => {
  const environment = await folderOf({});
  const packages = await installation(["a", "1"], ["b", "1"]);
  const files = JSON.parse(await readFile(`${packages}/files.json`, "utf8"));
  // That release requires this key, and lists code in it.
  expect([files.venv.links, files.generated.links]).toEqual([[], []]);
  const isCode = (path: string) => /\.pyc?$/.test(path);
  files.venv.links = files.venv.copies.filter(isCode);
  files.venv.copies = files.venv.copies.filter((path: string) => !isCode(path));
  await writeFile(`${packages}/files.json`, JSON.stringify(files));

  await clone(environment, [packages]);
  expect(await versionsIn(environment)).toBe("1 1 1 1");

  // That release listed no origins for an environment that it had taken over from 0.5.0.
  await rm(`${environment}/kruntimes/origins.json`);
  await clone(environment, [await installation(["a", "2"], ["b", "2"])]);
  expect(await versionsIn(environment)).toBe("2 2 2 2");
});

test("no path of an environment leads to its installation or to the image's pip", async () => {
  const environment = await folderOf({});
  const image = await folderOf({ "pip/__init__.py": "" });
  const packages = await installation(["a", "1"]);
  await mkdir(`${packages}/bundled`);
  await symlink(`${image}/pip`, `${packages}/bundled/pip`);

  await clone(environment, [packages]);

  const { stdout } = await run("sh", ["-c", 'find -L "$0" -name "*.py" -exec realpath {} +', environment]);
  const top = await realpath(environment);
  expect(existsSync(`${environment}/kruntimes/0/bundled/pip/__init__.py`)).toBe(true);
  expect(
    stdout
      .trim()
      .split("\n")
      .filter((path) => !path.startsWith(`${top}/`)),
  ).toEqual([]);
});
