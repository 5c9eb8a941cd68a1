import { expect, test } from "vitest";
import { LogLimiter, type Output } from "#runtime/logs/limits.ts";

const limits = { bytesPerSecond: 100, burstBytes: 200 };

/** Returns a line of `size` bytes, including its newline. */
function line(text: string, size: number, stream: Output["stream"] = "stdout"): Output {
  return { bytes: Buffer.from(text.padEnd(size - 1)), partial: false, stream, time: "", end: 0 };
}

const released = (limiter: LogLimiter, now: number): string[] =>
  limiter.release(now).flatMap(({ notice, output }) => [...(notice ? [notice] : []), String(output.bytes).trim()]);

test("output within the burst and the rate is recorded, however long the log gets", () => {
  const limiter = new LogLimiter({ bytesPerSecond: 1e6, burstBytes: 2e6 }, 0);
  const output = line("x", 2e6);
  for (let n = 0; n < 1000; n++) expect(limiter.admit(output, n * 2000)).toBe(output);
  expect(limiter.isHolding).toBe(false);
});

test("older output over the rate is dropped, and one notice reports how much", () => {
  const limiter = new LogLimiter(limits, 0);
  limiter.admit(line("first", 200), 0);
  for (const text of "abcde") expect(limiter.admit(line(text, 25), 0)).toBeUndefined();
  expect(released(limiter, 500)).toEqual([expect.stringMatching(/^3 records \(75 bytes\) were dropped/), "d", "e"]);
  expect(limiter.admit(line("too soon", 25), 500)).toBeUndefined();
  expect(released(limiter, 1000)).toEqual(["too soon"]);
  expect(limiter.admit(line("later", 25), 1000)).toBeDefined();
});

test("a flood on stdout does not displace an error on stderr", () => {
  const limiter = new LogLimiter(limits, 0);
  for (let n = 0; n < 100; n++) limiter.admit(n === 50 ? line("error", 10, "stderr") : line(`${n}`, 50), 0);
  expect(released(limiter, 0)).toEqual(["error", expect.stringMatching(/^94 records/), "99"]);
});

test("the number of held pieces is limited too", () => {
  const limiter = new LogLimiter({ bytesPerSecond: 1e9, burstBytes: 0 }, 0);
  for (let n = 0; n < 11_000; n++) limiter.admit(line("", 1), 0);
  expect(limiter.release(0)).toHaveLength(10_000);
});
