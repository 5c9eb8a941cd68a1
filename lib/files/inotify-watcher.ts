/**
 * {@link OpenWatcher} with inotify(7), whose `IN_OPEN` Node.js does not offer. Adapter: touches the system.
 *
 * Access times would not do: many nodes are mounted with `noatime`, and `cp` clones a file on XFS and Btrfs without
 * changing that time.
 */
import { readFileSync, readSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { tryOrUndefined } from "#util/fallback.ts";
import type { Disk } from "./disk.ts";
import { errnoOf } from "./errno.ts";
import { noWatch, type OpenWatcher } from "./open-watcher.ts";

// The values for Linux on x64 and arm64.
const IN_NONBLOCK = 0x800;
const IN_CLOEXEC = 0x80000;
const IN_OPEN = 0x20;
const IN_Q_OVERFLOW = 0x4000;
const IN_DONT_FOLLOW = 0x2000000;
const IN_ONESHOT = 0x80000000;
/** The size of struct inotify_event, without its name. */
const eventBytes = 16;

/** Yield to the event loop after this many calls, so that a large tree does not delay claims and probes. */
const maxConsecutiveCalls = 1000;

/** Returns undefined on other systems, and for a network volume, where programs can bypass this kernel's events. */
export async function inotifyWatcher(disk: Disk): Promise<OpenWatcher | undefined> {
  if (!disk.isLocal || process.platform !== "linux" || !["x64", "arm64"].includes(process.arch)) return undefined;

  const { default: koffi } = await import("koffi");
  const library = koffi.load(null);
  const addWatch = library.func("int inotify_add_watch(int, const char *, uint32_t)");
  const removeWatch = library.func("int inotify_rm_watch(int, int)");
  const limit = Number(readFileSync("/proc/sys/fs/inotify/max_user_watches", "utf8"));
  const fd: number = library.func("int inotify_init1(int)")(IN_NONBLOCK | IN_CLOEXEC);
  if (fd < 0) throw new Error(`inotify_init1 failed with errno ${koffi.errno()}; check fs.inotify.max_user_instances`);

  const unopened = new Set<number>();
  const buffer = Buffer.allocUnsafe(64 * 1024);

  /** Every event ends its watch. Returns false if events may have been lost. */
  function readEvents(): boolean {
    let isComplete = true;
    for (;;) {
      let length: number;
      try {
        length = readSync(fd, buffer);
      } catch (error) {
        return isComplete && errnoOf(error) === "EAGAIN";
      }

      for (let at = 0; at < length; at += eventBytes + buffer.readUInt32LE(at + 12)) {
        unopened.delete(buffer.readInt32LE(at));
        if (buffer.readUInt32LE(at + 4) & IN_Q_OVERFLOW) isComplete = false;
      }
    }
  }

  /** The kernel ends a watch even if its event does not fit into the queue, and lists the remaining watches. */
  function update(): void {
    if (readEvents()) return;

    const info = tryOrUndefined(() => readFileSync(`/proc/self/fdinfo/${fd}`, "latin1")) ?? "";
    const remaining = new Set(
      info.matchAll(/^inotify wd:([0-9a-f]+) /gm).map(([, id = ""]) => Number.parseInt(id, 16)),
    );
    for (const id of unopened) if (!remaining.has(id)) unopened.delete(id);
  }

  async function forEach<T>(items: readonly T[], call: (item: T) => void): Promise<void> {
    for (let start = 0; start < items.length; start += maxConsecutiveCalls) {
      if (start > 0) await setImmediate().then(update);
      for (const item of items.slice(start, start + maxConsecutiveCalls)) call(item);
    }
  }

  return {
    // The limit applies to all processes of this user on the node, which include other agents and their programs.
    capacity: Math.floor(limit / 4),
    async watch(paths) {
      const ids: number[] = [];
      await forEach(paths, (path) => {
        const id: number = addWatch(fd, path, IN_OPEN + IN_DONT_FOLLOW + IN_ONESHOT);
        if (id >= 0) unopened.add(id);
        ids.push(id >= 0 ? id : noWatch);
      });
      return ids;
    },
    unopened() {
      update();
      return unopened;
    },
    unwatch: (ids) =>
      forEach(ids, (id) => {
        if (unopened.delete(id)) removeWatch(fd, id);
      }),
  };
}
