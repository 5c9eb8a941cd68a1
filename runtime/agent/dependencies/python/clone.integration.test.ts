/** Seals and clones environments whose packages are written by hand. */
import { execFile } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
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

function clone(environment: string, installations: string[], limit = "unlimited") {
  const request = JSON.stringify({ environment, project: environment, installations, ids: installations });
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

  await expect(clone(environment, installations, "100")).rejects.toThrow();
  await clone(environment, installations);

  expect(await readFile(`${environment}/share/table.txt`, "utf8")).toBe(data);
});
