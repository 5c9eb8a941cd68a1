import { expect, test } from "vitest";
import { shell, TestJob, temporaryDirectory, writeFiles } from "../testing/job.ts";

const upload = "actions/upload-artifact@v4";
const listFiles = "echo $(find . -type f -printf '%P\\n' | sort)";

function uploader() {
  const stored = temporaryDirectory();
  const files = {
    "out/a.txt": "a",
    "out/deep/b.txt": "b",
    "out/deep/run": "#!/bin/sh",
    "out/.hidden": "",
    "docs/c": "",
  };
  return { stored, job: new TestJob({ KRUNTIME_ARTIFACTS_DIR: stored }).write(files) };
}

test.each([
  [{ path: "out/deep/b.txt" }, "artifact/b.txt"],
  [{ path: "out", name: "two words" }, "two words/a.txt two words/deep/b.txt two words/deep/run"],
  [{ path: "out/**/*.txt" }, "artifact/a.txt artifact/deep/b.txt"],
  [{ path: "out/\n!out/deep", "include-hidden-files": "true" }, "artifact/.hidden artifact/a.txt"],
  [{ path: "out/a.txt\ndocs" }, "artifact/docs/c artifact/out/a.txt"],
  [{ path: "out/a.txt", name: "unused", archive: "false" }, "a.txt/a.txt"],
])("uploading %j stores %s", async (inputs, expected) => {
  const { job, stored } = uploader();
  await job.uses(upload, inputs);
  expect(shell(stored, listFiles)).toBe(expected);
});

test("an upload follows links, and keeps the executable bit and the modification time", async () => {
  const { job, stored } = uploader();
  job.run("touch -d @1000000000 out/deep/run; ln -s ../out/deep docs/link");
  await job.uses(upload, { path: "docs" });
  expect(shell(stored, "find artifact/link/run -type f -executable -printf %Ts")).toBe("1000000000");
});

test("if-no-files-found decides what happens when nothing matches", async () => {
  const { job } = uploader();
  expect((await job.uses(upload, { path: "none" })).warnings).toEqual([expect.stringContaining("no files match")]);
  expect((await job.uses(upload, { path: "none", "if-no-files-found": "ignore" })).warnings).toEqual([]);
  await expect(job.uses(upload, { path: "none", "if-no-files-found": "error" })).rejects.toThrow("no files match");
});

test("a name must be valid, and a step can only use it again with overwrite", async () => {
  const { job, stored } = uploader();
  await expect(job.uses(upload, { path: "docs", name: "../up" })).rejects.toThrow("invalid artifact name");
  await job.uses(upload, { path: "docs" });
  await expect(job.uses(upload, { path: "docs" })).rejects.toThrow("this step has already uploaded");
  expect((await job.uses(upload, { path: "out/a.txt", overwrite: "true" })).warnings).toEqual([]);
  expect(shell(stored, listFiles)).toBe("artifact/a.txt");
});

function downloader(): TestJob {
  const staged = writeFiles(temporaryDirectory(), { "0/old": "", "1/one": "", "2/two": "", "3/page": "" });
  const job = new TestJob({ GITHUB_RUN_ID: "7" });
  job.artifacts = ["dist-1", "dist-1", "dist-2", "docs"].map((name, index) => ({ name, path: `${staged}/${index}` }));
  return job;
}

test.each([
  ["v4", {}, "dist-1/one dist-2/two docs/page"],
  ["v4", { name: "docs", path: "to", "run-id": "7" }, "to/page"],
  ["v4", { pattern: "dist-*", "merge-multiple": "true" }, "one two"],
  ["v4", { pattern: "{docs,*-2}" }, "dist-2/two docs/page"],
  ["v4", { pattern: "!dist-*" }, "docs/page"],
  ["v5", { pattern: "!dist-*" }, "page"],
  ["v4", { pattern: "none" }, ""],
  ["v3", { name: "dist-1" }, "one"],
])("download-artifact@%s with %j writes '%s'", async (version, inputs, expected) => {
  const job = downloader();
  await job.uses(`actions/download-artifact@${version}`, inputs);
  expect(job.run(listFiles)).toBe(expected);
});

test("an artifact can be downloaded by its ID in the step that uploaded it", async () => {
  const { job } = uploader();
  const id = (await job.uses(upload, { path: "docs" })).outputs["artifact-id"] ?? "";
  const { outputs } = await job.uses("actions/download-artifact@v5", { "artifact-ids": id, path: "~/to" });
  expect(outputs).toEqual({ "download-path": `${job.directories.home}/to` });
  expect(job.run("ls ~/to")).toBe("c");
});

test.each([
  [{ name: "none" }, 'the artifact "none" was not found'],
  [{ "artifact-ids": "1" }, "the artifact with the ID 1 was not found"],
  [{ name: "docs", "run-id": "6" }, "only artifacts of the current workflow run"],
  [{ pattern: "*" }, 'the artifact "extra" exceeds the number'],
])("downloading %j fails", async (inputs, message) => {
  const job = downloader();
  job.artifacts = [...job.artifacts, { name: "extra" }];
  await expect(job.uses("actions/download-artifact@v4", inputs)).rejects.toThrow(message);
});

test("retention-days is passed to the agent, or gets a warning if the Runtime has not opted in", async () => {
  const inputs = { path: "file", "retention-days": "5", overwrite: "true" };
  const stored = temporaryDirectory();
  const job = new TestJob({ KRUNTIME_ARTIFACTS_DIR: stored, KRUNTIME_RETENTION_DIR: `${stored}/days` }).write({
    file: "",
  });
  expect((await job.uses(upload, inputs)).warnings).toEqual([]);
  expect(shell(stored, "cat days/artifact")).toBe("5");
  await job.uses(upload, { ...inputs, "retention-days": "0" });
  expect(shell(stored, listFiles)).toBe("artifact/file");
  await expect(job.uses(upload, { ...inputs, "retention-days": "1.5" })).rejects.toThrow("must be a whole number");
  const { warnings } = await uploader().job.uses(upload, { ...inputs, path: "docs" });
  expect(warnings).toEqual([expect.stringContaining("artifactRetention")]);
});
