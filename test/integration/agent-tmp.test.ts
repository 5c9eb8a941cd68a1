import { expect, onTestFinished, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

test.each([0, 1])("a step that was denied a file in /tmp gets a hint, with the exit code %i", async (exitCode) => {
  const fixture = new AgentFixture();
  onTestFinished(() => fixture.api.close());
  const output = [{ data: "export.sh: line 2: /tmp/orders: Permission denied\n" }];
  fixture.programs.set("step", () => ({ durationMs: 100, output, exitCode }));
  const { metadata } = await fixture.createRun("step");
  await fixture.client.of(runs).patch(metadata, { metadata: { annotations: { [annotations.denyTmp]: "true" } } });

  fixture.start();
  await fixture.assign("step");
  const status = await fixture.untilFinished("step");
  fixture.crash();
  expect(status.exitCode).toBe(exitCode);
  expect(fixture.sink.records.map(({ message }) => message)).toContainEqual(
    expect.stringContaining("Write to $TMPDIR"),
  );
});
