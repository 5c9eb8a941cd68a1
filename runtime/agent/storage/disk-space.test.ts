import { expect, test } from "vitest";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { DiskSpace } from "./disk-space.ts";

/** A volume with 950 usable bytes, whose executor has not noticed any download yet. */
function arrange() {
  const clock = new VirtualClock();
  const volume = { used: 0 };
  const disk = new DiskSpace({ clock, files: memoryVolume({ now: () => 0 }), diskUsage: async () => volume.used });
  const report = (usedBytes: number) =>
    disk.noteUsage([{ usedBytes, capacityBytes: 1000, holdsWorkspaces: true, ageMs: 0 }]);
  report(0);
  const cancel = new AbortController();
  const reserve = disk.reserver(cancel.signal, 10_000);
  const download = (bytes: number, ready?: Promise<void>) =>
    reserve(bytes, async () => {
      await ready;
      volume.used += bytes;
    }).catch((error: unknown) => error);
  return { clock, volume, disk, report, cancel, reserve, download };
}

test("space is granted once, both during a download and before the executor has measured it", async () => {
  const { clock, volume, disk, download } = arrange();
  const store = Promise.withResolvers<void>();
  void download(600, store.promise);
  const second = download(500);
  await clock.elapse(3000);
  expect([volume.used, disk.wantedBytes]).toEqual([0, 500]);
  store.resolve();
  await clock.elapse(3000);
  expect(volume.used).toBe(600);
  volume.used = 0;
  await clock.elapse(2000);
  expect([await second, volume.used, disk.wantedBytes]).toEqual([undefined, 500, 0]);
});

test("files that can never fit fail immediately", async () => {
  expect(await arrange().download(951)).toMatchObject({ code: "NoSpace", isTemporary: false });
});

test("files that outgrow their reservation stop before the volume is full", async () => {
  const { clock, volume, report, reserve } = arrange();
  volume.used = 500;
  report(500);
  const unpacking = reserve(10, async (claim) => {
    for (let count = 0; count < 9; count++) {
      await claim(100);
      volume.used += 100;
    }
  }).catch((error: unknown) => error);
  await clock.elapse(12_000);
  expect(await unpacking).toMatchObject({ code: "NoSpace", isTemporary: true });
  expect(volume.used).toBe(900);
});

test("a download stops if a neighbour fills the space that it has reserved", async () => {
  const { clock, volume, report, reserve } = arrange();
  const downloading = reserve(600, async (claim) => {
    volume.used = 900;
    report(900);
    await claim(100);
  }).catch((error: unknown) => error);
  await clock.elapse(12_000);
  expect(await downloading).toMatchObject({ code: "NoSpace", isTemporary: true });
});

test("a failed download returns its space", async () => {
  const { volume, download } = arrange();
  await download(900, Promise.reject(new Error("the store is down")));
  await download(900);
  expect(volume.used).toBe(900);
});

test("a cancellation ends the wait", async () => {
  const { clock, disk, report, cancel, download } = arrange();
  report(900);
  const waiting = download(100);
  await clock.elapse(2000);
  cancel.abort("cancelled");
  expect([await waiting, disk.wantedBytes]).toEqual(["cancelled", 0]);
});
