import { expect, test } from "vitest";
import { ConnectionLimiter } from "./connection-limiter.ts";

test("one user takes a share at most, and leaves the rest to others", () => {
  const seats = new ConnectionLimiter("log streams", 5, 2);
  const first = seats.take("ann");
  seats.take("ann");
  expect(() => seats.take("ann")).toThrow("per-user limit of 2 log streams; close some");
  const others = ["bob", "cem", "dia"].map((user) => seats.take(user));
  expect(() => seats.take("eve")).toThrow("the limit of 5 log streams has been reached; try again in a moment");
  first();
  first();
  expect(seats.taken).toBe(4);
  seats.take("ann");
  for (const leave of others) leave();
  expect(seats.taken).toBe(2);
});
