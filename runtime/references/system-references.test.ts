import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { cachingReader, systemReferences } from "./system-references.ts";

let root = "";
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "references-"));
});
afterAll(() => rm(root, { recursive: true, force: true }));

/** Writes values as a kubelet does, by creating a new directory and replacing a symlink atomically. */
async function mount(name: string, version: string, values: Record<string, string>): Promise<string> {
  const directory = join(root, "secrets", name);
  await mkdir(join(directory, `..${version}`), { recursive: true });
  for (const [key, value] of Object.entries(values)) {
    await writeFile(join(directory, `..${version}`, key), value);
    await symlink(join("..data", key), join(directory, key)).catch(() => {});
  }

  await symlink(`..${version}`, join(directory, "..data_tmp"));
  await rename(join(directory, "..data_tmp"), join(directory, "..data"));
  return directory;
}

const read = async (name: string) => {
  const data = await systemReferences(root).read("Secret", name);
  return data && Object.fromEntries([...data].map(([key, value]) => [key, Buffer.from(value).toString()]));
};

test("reads the current values", async () => {
  const directory = await mount("db", "1", { user: "ada", password: "one" });
  expect(await read("db")).toEqual({ user: "ada", password: "one" });
  await mount("db", "2", { password: "two" });
  await rm(join(directory, "..1"), { recursive: true });
  expect(await read("db")).toEqual({ password: "two" });
});

test("the values of all Secrets follow a rotation", async () => {
  await mount("api", "1", { token: "first" });
  const references = systemReferences(root);
  expect((await references.secretValues()).map(String)).toContain("first");
  await mount("api", "2", { token: "second" });
  expect((await references.secretValues()).map(String)).toContain("second");
  expect(await systemReferences(join(root, "without-secrets")).secretValues()).toEqual([]);
});

test("a caching reader sees a late Secret and a rotation at once, and reads each version only once", async () => {
  const reader = cachingReader();
  const directory = join(root, "secrets", "store");
  await mkdir(directory, { recursive: true });
  expect((await reader(directory)).size).toBe(0);
  for (const version of ["1", "2"]) {
    await mount("store", version, { key: version });
    const values = await reader(directory);
    expect(String(values.get("key"))).toBe(version);
    expect(await reader(directory)).toBe(values);
  }
});

test("a missing object is empty, and an unlisted object is undefined", async () => {
  await mkdir(join(root, "secrets", "later"), { recursive: true });
  expect(await read("later")).toEqual({});
  await mount("gone", "1", {});
  expect(await read("gone")).toEqual({});
  expect(await read("other")).toBeUndefined();
  expect(await systemReferences(root).read("ConfigMap", "db")).toBeUndefined();
});

test("values that are replaced during a read are read again", async () => {
  await mount("busy", "0", { a: "0", b: "0" });
  for (let n = 1; n < 60; n++) {
    const reading = read("busy");
    const directory = await mount("busy", String(n), { a: String(n), b: String(n) });
    await rm(join(directory, `..${n - 1}`), { recursive: true });
    const values = await reading;
    expect(values?.a).toBeDefined();
    expect(values?.a).toBe(values?.b);
  }
});

test("initial values are ignored while the kubelet is still writing them", async () => {
  await mkdir(join(root, "secrets", "coming", "..1"), { recursive: true });
  expect(await read("coming")).toEqual({});
});
