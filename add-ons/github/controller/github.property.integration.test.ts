/** Tests where the jobs of a GitHub workflow run, which secrets they get, and which runs they wait for. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { workflowSecrets } from "#api/labels.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { containing, invalid } from "#test/model/situations/job-objects.ts";
import { type ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { forAllWithFixture } from "#test/support/fixture-property.ts";
import { runtime } from "#test/support/large-workflows.ts";
import { importGithub } from "../testing/import-github.ts";

interface Submission {
  readonly name?: string;
  readonly repository?: string | undefined;
  /** Changes to the job after the import. */
  readonly edits?: Partial<JobSpec>;
}

/** Imports and starts a workflow whose only job, `a`, has the given keys. */
async function submit({ plane }: ActionFixture, keys: object, { name = "ci", repository, edits }: Submission = {}) {
  const text = JSON.stringify({ on: "push", jobs: { a: { "runs-on": "bash", steps: [{ run: "true" }], ...keys } } });
  const context = {
    event_name: "push",
    sha: "abc",
    ...(repository && { server_url: "https://example.com", repository }),
  };
  const spec =
    importGithub(text, {}, { settings: { context, vars: { POOL: "pool" } } }).specs.ci ?? expect.unreachable();
  const metadata = { name, namespace };
  await plane.create(workflows, { metadata, spec: { ...spec, jobs: { a: { ...spec.jobs.a, ...edits } } } });
  await plane.create(workflowRuns, { metadata, spec: { workflowRef: { name } } });
  await plane.elapse(1000);
}

const placements = fc
  .tuple(fc.constantFrom("pool", "${{ vars.POOL }}", invalid), fc.constantFrom(undefined, "other"))
  .filter(([inFile, inWorkflow]) => inFile !== invalid || inWorkflow === undefined);

test("a job waits for the Runtime in its Workflow, or else for the Runtime that its file selects", () =>
  forAllWithFixture(placements, 7, async ([inFile, inWorkflow], fixture) => {
    const { plane } = await fixture.start();
    await submit(fixture, { "runs-on": inFile }, { edits: inWorkflow ? { "runs-on": inWorkflow } : {} });
    const name = inWorkflow ?? (inFile === invalid ? undefined : "pool");
    expect((await fixture.status("ci")).phase).toBe(name ? "Running" : "Failed");
    expect(await fixture.child("ci", "a", "set-up-job")).toBeUndefined();
    if (name === undefined) return;

    await plane.create(runtimes, { metadata: { name, namespace }, spec: runtime.spec });
    await plane.settle();
    expect((await fixture.child("ci", "a", "set-up-job"))?.spec.runtime).toBe(name);
  }));

const secretUses = fc.record({
  listed: fc.subarray([workflowSecrets, "other"]),
  used: fc.subarray(["A", "B", "GITHUB_TOKEN"], { minLength: 1 }),
});

test("a step gets the secrets that it uses if the Runtime lists their Secret, and otherwise a warning", () =>
  forAllWithFixture(secretUses, 6, async ({ listed, used }, fixture) => {
    const { plane } = await fixture.start();
    await plane.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { secrets: listed } });
    const env = Object.fromEntries(used.map((key) => [`MY_${key}`, `\${{ secrets.${key} }}`]));
    await submit(fixture, { steps: [{ id: "one", run: "true", env }] });
    for (const step of ["set-up-job", "one"]) await fixture.finish("ci", "a", step);
    const variables = (await fixture.child("ci", "a", "one"))?.spec.env ?? [];
    const isListed = listed.includes(workflowSecrets);
    const provided = isListed ? used : [];
    const empty = isListed ? [] : used;
    expect(variables.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef?.key ?? []).sort()).toEqual(provided);
    expect((await fixture.status("ci")).jobs?.a?.steps?.map(({ warnings = [] }) => warnings)).toEqual([
      [],
      empty.filter((key) => key !== "GITHUB_TOKEN").map((key) => containing(`secrets.${key} is empty`)),
    ]);
  }));

test.each(["own/repo", "other/repo", "no repository", "a native workflow"])(
  "a group is shared only within a repository (holder: %s)",
  (holder) =>
    forAllWithFixture(fc.mixedCase(fc.constant("deploy")), 1, async (group, fixture) => {
      await fixture.start();
      const concurrency = { group };
      if (holder === "a native workflow") await fixture.run("holder", { a: job(["set-up-job"], { concurrency }) });
      else
        await submit(
          fixture,
          { concurrency },
          { name: "holder", repository: holder.includes("/") ? holder : undefined },
        );

      await submit(fixture, { concurrency: "deploy" }, { repository: "own/repo" });
      const waits = async () => (await fixture.child("ci", "a", "set-up-job")) === undefined;
      expect(await waits()).toBe(holder === "own/repo");
      await fixture.finish("holder", "a", "set-up-job", "Failed");
      await fixture.plane.elapse(200);
      expect(await waits()).toBe(false);
    }),
);
