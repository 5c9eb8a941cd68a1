import { expect, onTestFinished, test } from "vitest";
import { AgentFixture } from "./support/agent-fixture.ts";

test.each([0, 1])("a task is denied the files in /tmp, and gets a hint with the exit code %i", async (exitCode) => {
  const fixture = new AgentFixture();
  onTestFinished(() => fixture.api.close());
  fixture.protectsTmp = true;
  const denial = [{ data: "export.sh: line 2: /tmp/orders: Permission denied\n" }];
  fixture.programs.set("task", (_, { deniesTmp }) => ({ durationMs: 100, output: deniesTmp ? denial : [], exitCode }));
  await fixture.createRun("task");

  fixture.start();
  await fixture.assign("task");
  const status = await fixture.untilFinished("task");
  fixture.crash();
  expect(status.exitCode).toBe(exitCode);
  expect(fixture.sink.records.map(({ message }) => message)).toContainEqual(
    expect.stringContaining("Write to $TMPDIR"),
  );
});
