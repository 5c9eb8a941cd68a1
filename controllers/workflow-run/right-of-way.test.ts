import { expect, test } from "vitest";
import { sleep } from "#kube/ports.ts";
import { VirtualClock } from "#kube/testing/virtual-clock.ts";
import { createRightOfWay, quietMs, requestsToWait } from "./right-of-way.ts";

/** Returns a new pass over a wide run whose earlier requests each took `requestMs`. */
async function passAfter(requestMs: number) {
  const [clock, stop] = [new VirtualClock(), new AbortController()];
  const rightOfWay = createRightOfWay(clock);
  const earlier = rightOfWay.yielding(stop.signal);
  for (let n = 0; n < 100; n++) await Promise.all([earlier(() => sleep(clock, requestMs)), clock.elapse(requestMs)]);
  const yielding = rightOfWay.yielding(stop.signal);
  const created: string[] = [];
  const create = (name: string) => yielding(async () => void created.push(name));
  return { clock, stop, rightOfWay, created, create };
}

test("a wide run does not wait if no small run is making progress", async () => {
  const { created, create } = await passAfter(100);
  await create("a");
  expect(created).toEqual(["a"]);
});

test("a wide run waits until a small run has stopped making progress", async () => {
  const { clock, rightOfWay, created, create } = await passAfter(100);
  rightOfWay.claim();
  void create("a");
  await clock.elapse(quietMs - 1);
  rightOfWay.claim();
  await clock.elapse(quietMs - 1);
  expect(created).toEqual([]);
  await clock.elapse(1);
  expect(created).toEqual(["a"]);
});

test.each([5, 100])("small runs delay a pass only once, in proportion to requests of %i ms", async (requestMs) => {
  const { clock, rightOfWay, created, create } = await passAfter(requestMs);
  rightOfWay.claim();
  void create("a").then(() => create("b"));
  for (let n = 0; n < requestsToWait; n++) {
    expect(created).toEqual([]);
    rightOfWay.claim();
    await clock.elapse(requestMs);
  }
  expect(created).toEqual(["a", "b"]);
});

test("a pass that is aborted while it waits creates nothing", async () => {
  const { stop, rightOfWay, created, create } = await passAfter(100);
  rightOfWay.claim();
  const waiting = create("a");
  stop.abort();
  await waiting;
  expect(created).toEqual([]);
});
