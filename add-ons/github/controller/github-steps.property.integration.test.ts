/** Checks what the controller sends to the step runner, and what it reports about a step. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { annotations } from "#api/labels.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { containing, invalid } from "#test/model/situations/job-objects.ts";
import { type ActionFixture, namespace } from "#test/support/action-fixture.ts";
import { artifactOf, forAllWithFixture } from "#test/support/fixture-property.ts";
import { oneOf } from "#test/support/for-all.ts";
import { resultOutput } from "#workflows/step-runner/protocol.ts";
import { requestIn } from "../runner/launch.ts";
import { importGithub } from "../testing/import-github.ts";

const metadata = { name: "ci", namespace };
const requestOf = (run: Run | undefined) => requestIn(run?.spec.source?.inline ?? "");

async function submit(fixture: ActionFixture, spec: WorkflowSpec, volumeClaimName = "artifacts"): Promise<void> {
  const { plane } = await fixture.start();
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName } };
  await plane.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { artifactStore } });
  await plane.create(workflows, { metadata, spec });
  await plane.create(workflowRuns, { metadata, spec: { workflowRef: { name: "ci" } } });
  await plane.elapse(1000);
}

function imported(file: object, settings = {}): WorkflowSpec {
  return importGithub(JSON.stringify({ on: "push", ...file }), {}, { settings }).specs.ci ?? expect.unreachable();
}

const stepsOf = async (fixture: ActionFixture) => (await fixture.status("ci")).jobs?.a?.steps ?? [];

const downloads = fc.record({
  isNative: fc.boolean(),
  artifacts: fc.subarray(["dist", "docs"], { minLength: 1 }),
  state: oneOf("available", "available", "deleted", "in another store"),
});

test("a download gets the artifact that it names, unless the artifact was deleted or is in another store", () =>
  forAllWithFixture(downloads, 12, async ({ isNative, artifacts, state }, fixture) => {
    const download = { id: "download", uses: "actions/download-artifact@v4", with: { name: "dist" }, env: { A: "a" } };
    const jobs = { a: { "runs-on": "bash", steps: [{ id: "build", run: "true" }, download] } };
    await submit(fixture, isNative ? { jobs } : imported({ jobs }), state === "in another store" ? "new" : undefined);
    if (!isNative) await fixture.finish("ci", "a", "set-up-job");

    const deleted = { [annotations.artifactsDeleted]: artifactOf("").createdAt };
    if (state === "deleted")
      await fixture.plane.client.of(workflowRuns).patch(metadata, { metadata: { annotations: deleted } });

    const uid = (await fixture.child("ci", "a", "build"))?.metadata.uid ?? "";
    const artifactRefs = artifacts.map((name): ArtifactRef => ({ ...artifactOf(uid), name }));
    await fixture.finish("ci", "a", "build", "Succeeded", { artifactRefs });
    await fixture.plane.elapse(1000);

    if (state === "in another store" && artifacts.includes("dist")) {
      const step = (await stepsOf(fixture)).find(({ name }) => name === "download");
      expect(step).toMatchObject({ phase: "Failed", message: containing('needs artifact "dist"') });
      return;
    }

    const run = await fixture.child("ci", "a", "download");
    const listed = state === "deleted" ? [] : artifacts;
    expect(requestOf(run).artifacts?.map(({ name }) => name)).toEqual(listed);
    expect(run?.spec.artifactInputs?.map(({ ref }) => ref.name)).toEqual(
      listed.includes("dist") ? ["dist"] : undefined,
    );
    expect(run?.spec.mode?.task?.shared?.ownEnv).toEqual(isNative ? ["A"] : undefined);
    expect(run?.spec.env?.find(({ name }) => name === "A")?.value).toBe(isNative ? "a" : undefined);
  }));

test("a built-in action with an invalid expression fails without a Run", () =>
  forAllWithFixture(oneOf({ env: { A: invalid } }, { with: { name: invalid } }), 4, async (keys, fixture) => {
    const steps = [{ id: "download", uses: "actions/download-artifact@v4", ...keys }];
    await submit(fixture, { jobs: { a: { "runs-on": "bash", steps } } });

    expect(await stepsOf(fixture)).toMatchObject([
      { phase: "Failed", reason: "ExpressionFailed", message: containing("JSON") },
    ]);
    expect(await fixture.child("ci", "a", "download")).toBeUndefined();
  }));

const reports = fc.record({
  secretIn: fc.subarray(["workflow", "job", "step"]),
  isLocal: oneOf(false, false, false, true),
  result: oneOf({}, { skipped: true }, { warnings: ["from the runner"] }),
  firstStep: oneOf("Succeeded", "Failed"),
});

test("a step gets the job's state, and reports its title, its warnings and the empty secrets that it has used", () =>
  forAllWithFixture(reports, 14, async ({ secretIn, isLocal, result, firstStep }, fixture) => {
    const env = (level: string) =>
      secretIn.includes(level) ? { env: { [level]: `\${{ secrets.IN_${level.toUpperCase()} }}` } } : {};
    const own = { id: "own", name: "After ${{ job.status }}", if: "always()", run: "true", ...env("step") };
    const jobs = { a: { "runs-on": "bash", steps: [{ id: "first", run: "true" }, own], ...env("job") } };
    const machine = isLocal && { machine: { runtime: "bash", os: "linux", arch: "x64" } };
    await submit(
      fixture,
      imported(
        { jobs, ...env("workflow") },
        { platforms: { bash: "bash" }, runner: { RUNNER_NAME: "mine" }, ...machine },
      ),
    );
    await fixture.finish("ci", "a", "set-up-job");
    await fixture.finish("ci", "a", "first", firstStep);
    const run = await fixture.child("ci", "a", "own");
    const end: Partial<RunStatus> = { outputs: { [resultOutput]: JSON.stringify(result) } };
    await fixture.finish("ci", "a", "own", "Succeeded", end);

    const jobStatus = firstStep === "Failed" ? "failure" : "success";
    const emptyIn = (...levels: string[]) =>
      secretIn
        .filter((level) => !isLocal && levels.includes(level))
        .map((level) => containing(`secrets.IN_${level.toUpperCase()} is empty`));
    const [setup, , step] = await stepsOf(fixture);
    expect(requestOf(run)).toMatchObject({
      jobStatus,
      contexts: { github: { job: "a" } },
      steps: { first: { outcome: jobStatus } },
    });
    expect(run?.spec.env).toContainEqual({ name: "RUNNER_NAME", value: "mine" });
    expect(setup?.warnings ?? []).toEqual(emptyIn("workflow", "job"));
    expect(step?.warnings ?? []).toEqual(
      "skipped" in result ? [] : [...emptyIn("step"), ...("warnings" in result ? result.warnings : [])],
    );
    expect(step?.title).toBe(`After ${jobStatus}`);
  }));
