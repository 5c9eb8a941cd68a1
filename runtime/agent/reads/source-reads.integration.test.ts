import { execFileSync } from "node:child_process";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { listingOf, openedIn } from "#api/runs/reads.ts";
import { chooseDisk } from "#files/direct-disk.ts";
import { inotifyWatcher } from "#files/inotify-watcher.ts";
import { indexesOf } from "#util/index-set.ts";
import { SourceReads } from "./source-reads.ts";

async function observed(paths: readonly string[], capacity?: number) {
  const top = mkdtempSync(join(tmpdir(), "reads-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const watcher = (await inotifyWatcher(await chooseDisk(top))) ?? expect.unreachable("the volume is not local");
  const reads = new SourceReads(async () => ({ ...watcher, capacity: capacity ?? watcher.capacity }));

  async function add(owner: string): Promise<void> {
    for (const path of paths) {
      mkdirSync(dirname(join(top, owner, path)), { recursive: true });
      writeFileSync(join(top, owner, path), "true\n", { mode: 0o755 });
    }

    await reads.start(owner, join(top, owner), { paths, opened: [] });
  }

  function opened(owner = "job") {
    const positions = openedIn(reads.recordOf(owner), listingOf(paths));
    return positions && Array.from(indexesOf(positions), (position) => paths[position]);
  }

  await add("job");
  const directory = join(top, "job");
  const sh = (script: string) => execFileSync("bash", ["-ec", script], { cwd: directory });
  return { top, directory, reads, watcher, add, opened, sh };
}

const paths = ["a", "lib/b", "other/b"];

test.each([
  ["ls -lR; find . -size +0; test -s a", []],
  ["cat a", ["a"]],
  [". lib/b", ["lib/b"]],
  ["./a", ["a"]],
  ["ln -s lib/b link; cat link", ["lib/b"]],
  ["ln a ../outside; cat ../outside; rm ../outside", ["a"]],
  ["mv lib old; mv other lib; cat lib/b", ["other/b"]],
  ["cp --reflink=auto a copy", ["a"]],
  ["tar -cf ../all.tar --atime-preserve=system .", paths],
  ["rm a", ["a"]],
  ["(cat lib/b &) | cat", ["lib/b"]],
])("after %j, the opened files are %j", async (script, expected) => {
  const { sh, opened } = await observed(paths);
  sh(script);
  expect(opened()).toEqual(expected);
});

test("the record stays exact if the kernel's queue overflows", { timeout: 120_000 }, async () => {
  // Each file causes two events.
  const count = Number(readFileSync("/proc/sys/fs/inotify/max_queued_events", "utf8")) / 2 + 100;
  const many = Array.from({ length: Math.min(count, 20_000) }, (_, index) => `${index}`).sort();
  const { directory, opened } = await observed(many);
  for (const path of many.slice(10)) closeSync(openSync(join(directory, path), "r"));
  expect(opened()).toEqual(many.slice(10));
});

test("a copy continues the record, and counts a file that is no longer at its path", async () => {
  const { top, directory, reads, sh, opened } = await observed([...paths, "unread", "z"]);
  sh("cat a; mv lib old; mv other lib; mv old other");
  const state = (await reads.stateOf("job", directory)) ?? expect.unreachable();
  sh("cp -a . ../moved");

  await reads.start("moved", join(top, "moved"), state);
  sh("cat ../moved/z");
  expect(opened("moved")).toEqual([...paths, "z"]);
});

test("the least recently used record is lost at the limit, and a released one frees its watches", async () => {
  const { reads, watcher, add, opened } = await observed(paths, 2 * paths.length);
  await add("second");
  opened("job");
  await add("third");
  expect(["job", "second", "third"].map(opened)).toEqual([[], undefined, []]);

  await reads.release("job");
  expect(watcher.unopened().size).toBe(paths.length);
});

test("a second delivery of the source cannot erase what the job has read", async () => {
  const { add, sh, opened } = await observed(paths);
  sh("cat a; rm -r ./*");
  await add("job");
  expect(opened()).toBeUndefined();
});
