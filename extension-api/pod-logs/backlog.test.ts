import { expect, test } from "vitest";
import { Backlog } from "./backlog.ts";

test("a reader has more until it has taken everything, even after older chunks are dropped", () => {
  const backlog = new Backlog(undefined);
  const reader = backlog.join();
  for (let n = 1; n <= 3; n++) {
    expect(backlog.hasMoreFor(reader)).toBe(false);
    backlog.push([], 10, 100);
    backlog.push([], 10, 100);
    expect(backlog.hasMoreFor(reader)).toBe(true);
    backlog.take(reader);
    expect(backlog.hasMoreFor(reader)).toBe(true);
    backlog.take(reader);
    expect(backlog.take(reader)).toBeUndefined();
    expect(backlog.bytes).toBe(0);
  }
});

test("a reader that lags too far loses its position, and the newest chunk is always kept", () => {
  const backlog = new Backlog(undefined);
  const slow = backlog.join();
  const quick = backlog.join();
  backlog.push([], 60, 100);
  backlog.take(quick);
  backlog.push([], 60, 100);
  expect(backlog.take(slow)).toBe("lost");
  expect(backlog.take(quick)).toMatchObject({ bytes: 60 });
  backlog.push([], 500, 100);
  expect(backlog.take(quick)).toMatchObject({ bytes: 500 });
});

test("nothing is kept for a reader that has left", () => {
  const backlog = new Backlog(undefined);
  const slow = backlog.join();
  const quick = backlog.join();
  backlog.push([], 10, 100);
  backlog.take(quick);
  expect(backlog.bytes).toBe(10);
  backlog.leave(slow);
  expect(backlog.bytes).toBe(0);
});
