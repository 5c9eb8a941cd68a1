import { expect, test } from "vitest";
import { ConnectionLimiter } from "./connection-limiter.ts";

test("limits each user to a share, and leaves the rest to other users", () => {
  const limiter = new ConnectionLimiter("log streams", 5, 2);
  const first = limiter.take("ann");
  limiter.take("ann");
  expect(() => limiter.take("ann")).toThrow("per-user limit of 2 log streams; close some");
  const others = ["bob", "cem", "dia"].map((user) => limiter.take(user));
  expect(() => limiter.take("eve")).toThrow("the limit of 5 log streams has been reached; try again in a moment");
  first();
  first();
  expect(limiter.taken).toBe(4);
  limiter.take("ann");
  for (const release of others) release();
  expect(limiter.taken).toBe(2);
});
