import { expect, test } from "vitest";
import { ReadPacer } from "#runtime/executor/read-pacer.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

function setUp() {
  const clock = new VirtualClock();
  return { clock, pacer: new ReadPacer(clock, 40, () => {}) };
}

test("a rest follows a little output, and ends without more output", () => {
  const { clock, pacer } = setUp();
  pacer.noteOutput(10);
  clock.advance(1);
  expect(pacer.isResting).toBe(true);
  clock.advance(40);
  expect(pacer.isResting).toBe(false);
});

test("a program that could fill its pipe is read continuously", () => {
  const { clock, pacer } = setUp();
  for (let ms = 0; ms < 100; ms++) {
    pacer.noteOutput(40_000);
    clock.advance(1);
    expect(pacer.isResting).toBe(false);
  }
});

test("there are no rests after the program has exited", () => {
  const { clock, pacer } = setUp();
  pacer.noteOutput(10);
  clock.advance(1);
  pacer.stop();
  pacer.noteOutput(10);
  clock.advance(1);
  expect(pacer.isResting).toBe(false);
});
