import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import { LogFixture, namespace } from "#test/support/log-fixture.ts";
import { parseLogQuery } from "./query.ts";

test("a client that disconnects at any point while the log opens frees its slot", async () => {
  const fixture = new LogFixture();
  fixture.run("a", fixture.on("p1"));
  fixture.pod("p1").print(fixture.line("a", 1, "one"));
  for (let steps = 0; steps < 60; steps++) {
    const disconnect = new AbortController();
    const request = { namespace, name: "a", query: parseLogQuery({ follow: "true" }), signal: disconnect.signal };
    // The stream is never read.
    const opening = fixture.service.follow(request).catch(() => {});
    for (let step = 0; step < steps; step++) await Promise.resolve();
    disconnect.abort();
    await opening;
    await turn();
    expect(fixture.service.stats().followers).toBe(0);
    expect(fixture.pod("p1").open).toBe(0);
  }
});
