import { expect, test } from "vitest";
import { defaultLimits } from "#extension-api/logs/service.ts";
import { LogFixture } from "#test/support/log-fixture.ts";
import { timestamp } from "#util/time.ts";

/** Reads a finished Run's log of one line, after another Run has printed this many lines of 10 kB. */
async function readBeside(otherLines: number) {
  const fixture = new LogFixture("pods/log", defaultLimits, { open: async () => undefined });
  const pod = fixture.pod("p1");
  pod.print(fixture.line("a", 1, "hello") + fixture.line("a", 2, "", { stream: "system", last: true }));
  const now = timestamp(fixture.clock.now());
  fixture.run("a", fixture.on("p1", { phase: "Succeeded", exitCode: 0, startTime: now, completionTime: now }));
  for (let seq = 1; seq <= otherLines; seq++) pod.print(fixture.line("other", seq, "x".repeat(10_000)));

  expect(await fixture.snapshot("a", { cursor: "start" })).toMatchObject({
    items: [{ message: "hello" }],
    complete: true,
  });
  expect(pod.open).toBe(0);
  return pod.stored.sent;
}

test("reading a finished log does not fetch the megabytes that other Runs printed later", async () => {
  expect((await readBeside(500)).bytes).toBeLessThan(300_000);
});

test("reading a finished log from a quiet Pod closes no connection to the API server", async () => {
  expect((await readBeside(10)).abandoned).toBe(0);
});
