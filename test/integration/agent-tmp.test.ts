import { expect, onTestFinished, test } from "vitest";
import { isPip, simulatedInstaller } from "#runtime/testing/simulated-installer.ts";
import { AgentFixture } from "./support/agent-fixture.ts";
import { simulateInstall } from "./support/simulated-install.ts";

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

test("an installer is denied the files in /tmp, and gets a hint", async () => {
  const fixture = new AgentFixture();
  onTestFinished(() => fixture.crash());
  fixture.protectsTmp = true;
  const { spec } = await simulateInstall(fixture, 100);
  const output = [{ data: "PermissionError: [Errno 13] Permission denied: '/tmp/build'\n" }];
  fixture.programs.set("", (_, request) =>
    isPip(request) && request.deniesTmp ? { durationMs: 100, output, exitCode: 1 } : simulatedInstaller(request, 100),
  );
  await fixture.createRun("task", spec);

  fixture.start();
  await fixture.assign("task");
  expect(await fixture.untilFinished("task")).toMatchObject({ reason: "InstallFailed" });
  expect(fixture.sink.records.map(({ message }) => message)).toContainEqual(
    expect.stringContaining("Write to $TMPDIR"),
  );
});
