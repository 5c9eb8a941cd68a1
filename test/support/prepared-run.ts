import fs from "node:fs";
import { join } from "node:path";
import { directDisk } from "#files/direct-disk.ts";
import { runLayout, runParents, tmpRoot } from "#files/layout.ts";
import { prepareRun } from "#files/runs.ts";
import { openSystemFiles } from "#files/system-files.ts";

/** Paths with their kinds and modes. */
export const treeOf = (root: string) =>
  (fs.readdirSync(root, { recursive: true }) as string[])
    .sort()
    .map((path) => `${path} ${fs.lstatSync(join(root, path)).mode.toString(8)}`);

export const parentsIn = (root: string) => [...runParents(root), tmpRoot(root)];

/** Creates the directories of a Run on a real disk. */
export async function preparedRun(root: string, disk = directDisk, workspace?: string) {
  for (const parent of parentsIn(root)) fs.mkdirSync(parent, { recursive: true });
  const files = await openSystemFiles(root, disk);
  const layout = runLayout(root, { runUid: "u", attempt: 2, ...(workspace && { workspace }) });
  await prepareRun(files, layout);
  return { root, files, layout };
}
