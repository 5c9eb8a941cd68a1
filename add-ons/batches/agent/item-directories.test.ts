import { expect, test } from "vitest";
import { maxFailedFileBytes } from "#api/batches/limits.ts";
import { unlimitedSpace } from "#files/space.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ItemDirectories } from "./item-directories.ts";
import { failure, type ItemEnd, resultLine } from "./item-result.ts";

const full = new Uint8Array(maxFailedFileBytes.item);
const report = new Uint8Array(10);
const pathsOf = ({ files }: ItemEnd) => files?.map(({ path }) => path);

/** Creates the directories of items that have left the same files. */
async function chunkOf(count: number, contents: Record<string, Uint8Array>) {
  const files = new MemoryFiles({ root: "/work", now: () => 0 });
  const store = createMemoryStore({
    owner: { clusterUid: "c", namespace: "n" },
    random: seededRandom(1),
    now: () => 0,
  });
  for (let index = 0; index < count; index++) {
    await files.makeDirectory(`/work/${index}`);
    for (const [name, content] of Object.entries(contents)) await files.writeFile(`/work/${index}/${name}`, content);
  }

  const directories = new ItemDirectories({
    files,
    root: "/work",
    sourceLinks: undefined,
    batchUid: "uid",
    limits: defaultArtifactLimits.tree,
    reserve: unlimitedSpace,
    reveals: () => false,
    withStore: (transfer) => transfer(store),
  });
  return { files, directories };
}

test("an item that has failed, or that leaves an invalid file, keeps only its small files", async () => {
  const { files, directories } = await chunkOf(3, { large: full, report });
  files.addEntry("/work/1/socket", "Other");
  const ends = await directories.keep(
    [0, 1, 2].map((index) => ({ index, hasFailed: index === 0 })),
    0,
  );
  expect(ends.map(pathsOf)).toEqual([["report"], ["report"], ["large", "report"]]);
  const omission = "1 file was not kept, because failed items keep at most 4 MiB each and 32 MiB per chunk";
  expect(ends.map((end) => [end.error?.reason, end.omission])).toEqual([
    [undefined, omission],
    ["FilesInvalid", omission],
    [undefined, undefined],
  ]);
});

test("the failed items of all segments of a chunk share one limit", async () => {
  const fitting = maxFailedFileBytes.chunk / maxFailedFileBytes.item;
  const { directories } = await chunkOf(fitting + 1, { dump: full });
  const items = Array.from({ length: fitting + 1 }, (_, index) => ({ index, hasFailed: true }));
  const ends = [...(await directories.keep(items.slice(0, 2), 0)), ...(await directories.keep(items.slice(2), 1))];
  expect(ends.map(pathsOf)).toEqual([...Array.from({ length: fitting }, () => ["dump"]), undefined]);
  expect(ends.at(-1)?.omission).toContain("1 file was not kept");
});

test("even a long error reports the files that were left out", () => {
  const end = { ...failure("HandlerFailed", "x".repeat(5000)), omission: "2 files were not kept" };
  const line = resultLine({ index: 0, line: "a", isJson: false }, end, 1, { secrets: [], mask: (text) => text });
  expect(JSON.parse(line).error.message).toMatch(/^x+…; 2 files were not kept$/);
});
