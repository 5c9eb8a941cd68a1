import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { copyLauncher, copyRest, incompleteMarker, unusedList } from "./copy.ts";
import { main } from "./main.ts";

const files = ["app/chunk.mjs", "app/kruntimes.mjs", "kruntimes", "lib/ld.so", "lib/libc.so.6", "node", "tini"];

async function setup() {
  const directory = await mkdtemp(join(tmpdir(), "inject-"));
  const source = join(directory, "source");
  const target = join(directory, "target");
  for (const subdirectory of [join(source, "app"), join(source, "lib"), target])
    await mkdir(subdirectory, { recursive: true });
  for (const file of files) {
    await writeFile(join(source, file), `first ${file}`);
    await chmod(join(source, file), 0o755);
  }
  await writeFile(join(source, "app/gateway.mjs"), "");
  await writeFile(join(source, "app", unusedList), "gateway.mjs\n");
  return { source, target, [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }) };
}

async function filesBelow(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(directory.length + 1))
    .sort();
}

async function inject(source: string, target: string): Promise<void> {
  if (copyLauncher(source, target)) copyRest(source, target);
}

test("the launcher is copied first, with a marker that makes it wait", async () => {
  await using fixture = await setup();
  copyLauncher(fixture.source, fixture.target);
  expect(await filesBelow(fixture.target)).toEqual([incompleteMarker, "kruntimes", "tini"]);
});

test("copies what the executor needs as executable and read-only", async () => {
  await using fixture = await setup();
  await inject(fixture.source, fixture.target);
  expect(await filesBelow(fixture.target)).toEqual(files);
  expect((await stat(join(fixture.target, "node"))).mode & 0o777).toBe(0o555);
});

test("a repeated injection finishes an interrupted one, and keeps the files that may be in use", async () => {
  await using fixture = await setup();
  copyLauncher(fixture.source, fixture.target);
  await writeFile(join(fixture.target, "node"), "half", { mode: 0o555 });
  await inject(fixture.source, fixture.target);
  await writeFile(join(fixture.source, "node"), "second node");
  await inject(fixture.source, fixture.target);
  expect(await readFile(join(fixture.target, "node"), "utf8")).toBe("first node");
  expect(await readFile(join(fixture.target, "tini"), "utf8")).toBe("first tini");
  expect(await filesBelow(fixture.target)).toEqual(files);
});

test("reports an incomplete source before anything is copied", async () => {
  await using fixture = await setup();
  await rm(join(fixture.source, "lib/ld.so"));
  await expect(inject(fixture.source, fixture.target)).rejects.toThrow(
    /source does not contain lib\/ld.so; .*kruntimes image/,
  );
  expect(await filesBelow(fixture.target)).toEqual([]);
});

test("reports an unmounted target with advice", async () => {
  await using fixture = await setup();
  await expect(inject(fixture.source, join(fixture.target, "none"))).rejects.toThrow(
    /none is not a directory; mount the executor's volume/,
  );
});

test("the flag is required, and spelled as the pool writes it", async () => {
  await expect(main([])).rejects.toThrow("kruntimes inject: --target is required");
  await expect(main(["--to=/x"])).rejects.toThrow(/valid flags: --target/);
});

test("the source tree is not an image", async () => {
  await using fixture = await setup();
  await expect(main([`--target=${fixture.target}`])).rejects.toThrow(/does not contain tini; inject works only in/);
});
