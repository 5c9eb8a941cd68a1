import { expect, test } from "vitest";
import { runLayout } from "#files/layout.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { keepUnstored } from "#runtime/artifacts/unstored.ts";
import { faultyFiles } from "#stores/testing/faulty-files.ts";

const layout = runLayout("/workspace", { runUid: "u1", attempt: 1, workspace: "job" });
const kept = `${layout.home}/unstored-artifacts`;

async function setup(): Promise<MemoryFiles> {
  const files = new MemoryFiles({ root: "/workspace", now: () => 0 });
  await files.makeDirectory(layout.home);
  await files.makeDirectory(`${layout.artifacts}/model`);
  await files.writeFile(`${layout.artifacts}/plot`, Buffer.from("plot"));
  return files;
}

test("read-only directories are moved, and keep their mode", async () => {
  const files = await setup();
  await files.makeDirectory(kept);
  for (const path of [`${layout.artifacts}/model`, layout.artifacts, kept]) await files.setMode(path, 0o555);
  expect(await keepUnstored(files, layout, [])).toBe(true);
  expect(await files.list(kept, 10)).toMatchObject([{ name: "model", mode: 0o555 }, { name: "plot" }]);
});

test("a link at the destination is replaced, and a link among the artifacts is moved as a link", async () => {
  const files = await setup();
  await files.makeDirectory("/workspace/neighbour");
  await files.createLink(kept, "/workspace/neighbour");
  await files.createLink(`${layout.artifacts}/link`, "/workspace/neighbour");
  expect(await keepUnstored(files, layout, ["model"])).toBe(true);
  expect(await files.list(kept, 10)).toMatchObject([{ name: "link", kind: "Symlink" }, { name: "plot" }]);
  expect(await files.list("/workspace/neighbour", 10)).toEqual([]);
});

test("an entry that cannot be moved is reported, and the other entries are still moved", async () => {
  const files = await setup();
  const faulty = faultyFiles(files, {
    fail: (call, path) => (call === "rename" && path === `${kept}/model` ? "Denied" : undefined),
  });
  await expect(keepUnstored(faulty, layout, [])).rejects.toThrow("model: injected Denied");
  expect(await files.list(kept, 10)).toMatchObject([{ name: "plot" }]);
});
