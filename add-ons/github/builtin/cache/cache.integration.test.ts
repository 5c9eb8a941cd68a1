import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { shell, TestJob, temporaryDirectory } from "../testing/job.ts";

const cache = "actions/cache@v4";
const restore = "actions/cache/restore@v4";
const save = "actions/cache/save@v4";

function jobs(env: Record<string, string> = {}) {
  const directory = temporaryDirectory();
  const job = (more = {}) => new TestJob({ RUNNER_CACHE: directory, GITHUB_REPOSITORY: "acme/app", ...env, ...more });
  return { directory, job };
}

test("files saved at the end of one job are restored to the workspace and home directory of the next job", async () => {
  const { job } = jobs();
  const inputs = { key: "k", path: "out/*\n!out/skipped\n~/.tool" };
  const first = job();
  const step = await first.uses(cache, inputs);
  expect(step.outputs).toEqual({});
  const long = "n".repeat(120);
  first.write({ "out/run": "#!/bin/sh\necho ran", "out/skipped": "", [`out/deep/${long}`]: "long" });
  first.run("mkdir ~/.tool; echo home > ~/.tool/a; ln ~/.tool/a ~/.tool/hard; ln -s ../run out/deep/link");
  first.run(`mkdir out/deep/empty; mkfifo out/deep/pipe; ln -s ${long} out/deep/ü; touch -d @1000000000 out/run`);
  await step.post();

  const second = job();
  const { outputs, warnings } = await second.uses(cache, inputs);
  expect([outputs, warnings]).toEqual([{ "cache-hit": "true" }, []]);
  first.run("rm -r out ~/.tool");
  expect(second.run(`echo out/* $(out/deep/link; cat ~/.tool/{a,hard} out/deep/${long})`)).toBe(
    "out/deep out/run ran home home long",
  );
  expect(second.run("echo $(cat out/deep/ü) $(ls -d out/deep/e*; stat -c %Y out/run)")).toBe(
    "long out/deep/empty 1000000000",
  );
});

test("an exact key wins, and otherwise the newest entry with the first matching prefix", async () => {
  const { job, directory } = jobs();
  for (const key of ["npm", "npm-old", "npm-new", "pip-1"]) {
    shell(directory, "find . -type f -exec touch -r {} -d '-1 minute' {} ';'");
    await job().write({ file: key }).uses(save, { key, path: "file" });
  }

  const matched = async (key: string, more = "") =>
    (await job().uses(restore, { key, "restore-keys": more, path: "file" })).outputs;
  expect(await matched("npm")).toMatchObject({ "cache-hit": "true", "cache-matched-key": "npm" });
  expect(await matched("none", "npm-\npip-")).toEqual({
    "cache-hit": "false",
    "cache-matched-key": "npm-new",
    "cache-primary-key": "none",
  });
});

test("an entry is immutable, and belongs to one repository and one set of paths", async () => {
  const { job } = jobs();
  const inputs = { key: "k", path: "file" };
  for (const file of ["first", "second"]) await job().write({ file }).uses(save, inputs);
  const reader = job();
  await reader.uses(restore, { ...inputs, "lookup-only": "true" });
  expect(reader.run("ls")).toBe("");
  await reader.uses(restore, inputs);
  expect(reader.run("cat file")).toBe("first");
  const required = { ...inputs, "fail-on-cache-miss": "true" };
  await expect(job().uses(restore, { ...required, path: "other" })).rejects.toThrow("no cache entry matches");
  await expect(job({ GITHUB_SERVER_URL: "https://git.example.com" }).uses(restore, required)).rejects.toThrow(
    "no cache entry",
  );
  await expect(job({ GITHUB_REPOSITORY: "acme/other" }).uses(restore, required)).rejects.toThrow("no cache entry");
});

test("an entry that an earlier version saved with GNU tar is restored", async () => {
  const { job, directory } = jobs();
  const digest = (text: string) => hash("sha256", text).slice(0, 32);
  const entry = `${directory}/${digest("acme/app +./out\n+HOME/kept")}-${digest("k")}`;
  job().run(`mkdir out; echo a > out/a; ln out/a out/b; echo c > ~/kept; printf k > ${entry}.key
    tar -cPf ${entry}.tar --transform "s,^$HOME/,~/,;s,^$PWD,.,S" $PWD/out ~/kept`);
  const reader = job();
  await reader.uses(restore, { key: "k", path: "./out/\n~/kept" });
  expect(reader.run("echo $(cat out/a out/b ~/kept)")).toBe("a a c");
});

test("the least recently used entries are deleted when the cache exceeds its limit", async () => {
  const { job, directory } = jobs({ RUNNER_CACHE_MIB: "1" });
  const writer = job().write({ file: "x".repeat(400_000) });
  for (const key of ["used", "unused"]) await writer.uses(save, { key, path: "file" });
  shell(directory, "touch -d '-1 hour' *");
  await writer.uses(restore, { key: "used", path: "file" });
  await writer.uses(save, { key: "new", path: "file" });
  expect(shell(directory, "grep -h . *.key | sort")).toBe("new\nused");
  expect(readdirSync(directory)).toHaveLength(6);
});

test.each([
  ["is cut off", "truncate -s 2000 *.tar"],
  ["has a changed byte", "printf y | dd of=$(echo *.tar) bs=1 seek=2000 conv=notrunc"],
  ["has no digest, and is cut off between two files", "rm *.sum; truncate -s 6656 *.tar"],
])("an entry that %s is a miss with a warning, restores nothing, and can be saved again", async (_, damage) => {
  const { job, directory } = jobs();
  const inputs = { key: "k", path: "a\nb" };
  const writer = job().write({ a: "x".repeat(5000), b: "x".repeat(5000) });
  await writer.uses(save, inputs);
  shell(directory, damage);
  const reader = job();
  const { outputs, warnings } = await reader.uses(cache, inputs);
  expect([outputs, warnings]).toEqual([{}, [expect.stringContaining('could not restore the cache "k"')]]);
  expect(reader.run("ls")).toBe("");
  await writer.uses(save, inputs);
  expect((await reader.uses(cache, inputs)).outputs).toEqual({ "cache-hit": "true" });
});

test("a file that cannot be packed causes a warning, and no entry", async () => {
  const { job, directory } = jobs();
  const writer = job().write({ "out/a": "x".repeat(2_000_000) });
  writer.run(String.raw`touch out/$'\xff'`);
  const { warnings } = await writer.uses(save, { key: "k", path: "out" });
  expect([warnings, readdirSync(directory)]).toEqual([[expect.stringContaining("could not save")], []]);
});

test("a Runtime without an artifact store or a cache directory gets a warning", async () => {
  const { warnings } = await new TestJob().uses(cache, { key: "k", path: "file" });
  expect(warnings).toEqual([expect.stringContaining("caching is off")]);
});

test.each([
  [{ path: "a" }, 'the input "key" is required'],
  [{ key: "k" }, 'the input "path" is required'],
  [{ path: "a", key: "k".repeat(513) }, "at most 512 characters"],
  [{ path: "a", key: "k", "restore-keys": "k\n".repeat(10) }, "at most 10 keys"],
])("invalid inputs are rejected (%#)", async (inputs, message) => {
  await expect(jobs().job().uses(cache, inputs)).rejects.toThrow(message);
});
