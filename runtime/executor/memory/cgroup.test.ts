import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir, totalmem } from "node:os";
import { expect, test } from "vitest";
import { usageOf } from "./cgroup.ts";

test.each([
  [
    "anon 1\nfile 900\nanon_thp 900\nshmem 2\nsock 4\nkernel 18\nslab_reclaimable 10\n",
    "4096\n",
    { used: 15, limit: 4096 },
  ],
  ["anon 1\nslab_reclaimable 10\n", "max\n", { used: 1, limit: totalmem() }],
])("only memory that the kernel cannot reclaim counts as used (%#)", async (stat, max, usage) => {
  await using cgroup = await mkdtempDisposable(`${tmpdir()}/cgroup-`);
  await writeFile(`${cgroup.path}/memory.stat`, stat);
  await writeFile(`${cgroup.path}/memory.max`, max);
  expect(usageOf(cgroup.path)).toEqual(usage);
});
