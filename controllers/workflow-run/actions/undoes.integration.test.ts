import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { ActionFixture, job } from "#test/support/action-fixture.ts";
import { workflowErrors } from "#workflows/compile/workflow.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const backup = (thaw: Partial<JobSpec>) => ({
  freeze: job(["one"]),
  copy: job(["one"], { needs: "freeze" }),
  upload: job(["one"], { needs: "copy" }),
  thaw: job(["one"], { needs: "copy", if: "always()", ...thaw }),
});

async function failIn(failed: "copy" | "upload", thaw: Partial<JobSpec>): Promise<void> {
  await fixture.run("ci", backup(thaw));
  for (const id of new Set(["freeze", "copy", failed, "thaw"]))
    await fixture.finish("ci", id, "one", id === failed ? "Failed" : "Succeeded");
}

const rerun = (id: string) =>
  fixture.requestAction("ci", "Retry", { retry: { nodeFieldSelector: `job=${id}`, restartSuccessful: true } });

test.each<[string, "copy" | "upload", Partial<JobSpec>, RegExp]>([
  ["repeats an undone job", "copy", { undoes: "freeze" }, /4 jobs will run again \(freeze, [^;]*$/],
  ["keeps an undone job that is no longer needed", "upload", { undoes: "freeze" }, /again \(upload\)$/],
  ["needs no undoes if the kept work is not needed", "upload", {}, /2 jobs will run again \(upload and thaw\)$/],
  ["ignores a job that undoes nothing", "copy", { undoes: [] }, /3 jobs will run again [^;]*$/],
])("a Retry %s", async (_, failed, thaw, message) => {
  await failIn(failed, thaw);
  expect((await fixture.requestAction("ci", "Retry")).message).toMatch(message);
});

test.each(["Retry", "Skip"] as const)("without undoes, a %s keeps work only if the user insists", async (action) => {
  await failIn("copy", { if: "failure()" });
  const request = (more: object) =>
    fixture.requestAction(
      "ci",
      action,
      action === "Retry" ? { retry: more } : { skip: { nodeFieldSelector: "job=copy", ...more } },
    );

  expect(await request({})).toMatchObject({
    reason: "CleanupHasRun",
    message: expect.stringContaining("ignoreCleanup"),
  });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Failed", attempt: 1 });
  expect(await request({ ignoreCleanup: true })).toMatchObject({ reason: "ActionApplied" });
});

test("a job that runs only after a success is not taken for cleanup", async () => {
  await failIn("upload", { if: "!failure() && !cancelled()" });
  expect(await rerun("copy")).toMatchObject({ reason: "ActionApplied" });
});

test("a job stays undone after an attempt in which its cleanup job did not start", async () => {
  await failIn("upload", { undoes: "freeze", concurrency: "host" });
  await fixture.run("other", { hold: job(["one"], { concurrency: "host" }) });
  await rerun("thaw");
  await fixture.requestAction("ci", "Terminate");
  expect((await fixture.status("ci")).jobs?.thaw?.phase).toBe("Skipped");
  expect((await rerun("copy")).message).toContain("4 jobs will run again");
});

test("an instance cannot be skipped if cleanup has undone the other instances", async () => {
  await fixture.run("ci", {
    up: job(["one"], { strategy: { matrix: { n: [1, 2] } } }),
    use: job(["one"], { needs: "up" }),
    down: job(["one"], { needs: "use", if: "always()", undoes: "up" }),
  });
  await fixture.finish("ci", "up.0", "one");
  await fixture.finish("ci", "up.1", "one", "Failed");
  await fixture.finish("ci", "down", "one");

  expect(await fixture.requestAction("ci", "Skip", { skip: { nodeFieldSelector: "name=up.1" } })).toMatchObject({
    reason: "CannotSkipJob",
    message: expect.stringContaining("all instances of up must then run again"),
  });
});

test("after a Skip, later jobs wait for the job that a rollback has undone", async () => {
  await failIn("copy", { undoes: "freeze", if: "failure()" });
  await fixture.requestAction("ci", "Skip", { skip: { nodeFieldSelector: "job=copy" } });
  expect((await fixture.status("ci")).jobs).toMatchObject({
    freeze: { attempt: 2 },
    copy: { reason: "SkippedByUser" },
    upload: { phase: "Waiting" },
  });
});

test("a job can undo only its dependencies", () => {
  expect(workflowErrors({ jobs: backup({ undoes: ["freeze", "upload"] }) })).toMatchObject([
    { path: "spec.jobs.thaw.undoes[1]", message: 'job "thaw" does not depend on a job "upload"' },
  ]);
});
