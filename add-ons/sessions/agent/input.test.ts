import { expect, test } from "vitest";
import { ExecutorUnavailableError } from "#runtime/executor-client.ts";
import { commandOf, SessionFixture } from "../testing/session-fixture.ts";

test("input is delivered to a command that starts to read it after several minutes", async () => {
  const fixture = new SessionFixture();
  const { clock, executor } = fixture;
  const accept = executor.input.bind(executor);
  executor.input = (request) =>
    clock.monotonic() < 120_000 ? Promise.reject(new ExecutorUnavailableError("not read yet")) : accept(request);
  const client = fixture.connect(await fixture.open());
  await client.send("a", commandOf({ durationMs: 600_000 }, { terminal: { columns: 80, rows: 24 }, input: true }));
  await client.sendMessage({ type: "input", id: "a", offset: 0 }, "pasted");
  await clock.elapse(121_000);
  expect(client.of("a").at(-1)).toMatchObject({ type: "taken", offset: 6 });
});
