import { describe, expect, test } from "vitest";
import type { LogItem } from "#api/logs/api.ts";
import { LogFixture, logFixtureKinds } from "#test/support/log-fixture.ts";
import { timestamp } from "#util/time.ts";

describe.each(logFixtureKinds)("with logs in a %s", (kind) => {
  const notice = expect.stringContaining("later output may be missing");
  const messagesOf = (items: readonly LogItem[]): string[] => items.map(({ message }) => message);

  function running(lines: readonly string[]): { fixture: LogFixture; finish: () => void } {
    const fixture = new LogFixture(kind);
    fixture.pod("p1").print(fixture.line("other", 1, "not yours"));
    fixture.run("a", fixture.on("p1"));
    for (const [index, line] of lines.entries()) fixture.pod("p1").print(fixture.line("a", index + 1, line));

    const completionTime = timestamp(fixture.clock.now() + 1000);
    const finish = () => fixture.run("a", fixture.on("p1", { phase: "Succeeded", exitCode: 0, completionTime }));
    return { fixture, finish };
  }

  test.each([[[]], [["one", "two"]]])("every reader reports once that the end after %j was lost", async (lines) => {
    const { fixture, finish } = running(lines);
    finish();
    for (const query of [{}, { cursor: "start" }]) {
      const { items, cursor } = await fixture.snapshot("a", query);
      expect(messagesOf(items)).toEqual([...lines, notice]);
      expect((await fixture.snapshot("a", { cursor })).items).toEqual([]);
      expect(messagesOf(await (await fixture.follow("a", query)).rest())).toEqual([...lines, notice]);
    }
  });

  test("a cursor after the end marker reports nothing, although the Run finished later", async () => {
    const { fixture, finish } = running(["one"]);
    fixture.pod("p1").print(fixture.line("a", 2, "", { stream: "system", last: true }));
    const { cursor } = await fixture.snapshot("a", { cursor: "start" });
    finish();
    expect((await fixture.snapshot("a", { cursor })).items).toEqual([]);
    expect(messagesOf(await (await fixture.follow("a")).rest())).toEqual(["one"]);
  });
});
