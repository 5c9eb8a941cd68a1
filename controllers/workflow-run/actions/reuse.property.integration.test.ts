/** Tests what a Retry takes over from the previous attempt. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { batches, runs, runtimes } from "#api/resources.ts";
import { job, namespace, step } from "#test/support/action-fixture.ts";
import { artifactOf, forAllWithFixture } from "#test/support/fixture-property.ts";

test("a Retry is rejected only if it needs an artifact that was deleted and is not produced again", () =>
  forAllWithFixture(fc.tuple(fc.boolean(), fc.boolean()), 10, async ([isDeleted, producesAgain], fixture) => {
    await fixture.start();
    const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } };
    await fixture.plane.client.of(runtimes).patch({ name: "bash", namespace }, { spec: { artifactStore } });
    const steps = [{ ...step("one"), artifacts: [{ from: "jobs.build.artifacts.dist", path: "dist" }] }];
    await fixture.run("ci", { build: job(["one"]), test: job([], { needs: ["build"], steps }) });
    const { metadata } = (await fixture.child("ci", "build", "one")) ?? expect.unreachable();
    await fixture.finish("ci", "build", "one", "Succeeded", { artifactRefs: [artifactOf(metadata.uid)] });
    await fixture.finish("ci", "test", "one", "Failed");
    if (isDeleted) await fixture.plane.client.of(runs).delete(metadata);

    await fixture.plane.settle();
    const retry = producesAgain ? { nodeFieldSelector: "name=build", restartSuccessful: true } : {};
    expect((await fixture.requestAction("ci", "Retry", { retry })).phase).toBe(
      isDeleted && !producesAgain ? "Failed" : "Succeeded",
    );
  }));

const batchEnds = fc.record({ failed: fc.nat(2), cancel: fc.boolean(), failedItems: fc.boolean() });

test("a job reports the failed items of its Batch, and a Retry of those items continues a Batch that nobody cancelled", () =>
  forAllWithFixture(batchEnds, 16, async ({ failed, cancel, failedItems }, fixture) => {
    const client = (await fixture.start()).plane.client.of(batches);
    await fixture.run("ci", { a: { "runs-on": "bash", batch: { completions: 3, run: "true" } } });
    const jobStatus = async () => (await fixture.status("ci")).jobs?.a;
    const batch = { name: (await jobStatus())?.batchName ?? "", namespace };
    if (cancel) await client.patch(batch, { spec: { cancel } });

    for (const phase of ["Running", "Stopping", cancel ? "Cancelled" : "Failed"])
      await client.patch(batch, { status: { phase, failed, succeeded: 1 } }, { subresource: "status" });
    await fixture.plane.settle();
    expect(await jobStatus()).toMatchObject({ phase: "Failed", outputs: { failed: `${failed}`, succeeded: "1" } });
    expect((await jobStatus())?.message?.includes("krt batch results")).toBe(failed > 0);
    await fixture.requestAction("ci", "Retry", { retry: { failedItems } });
    await fixture.plane.elapse(100);
    expect((await jobStatus())?.batchName === batch.name).toBe(failedItems && !cancel);
  }));

const instanceEnds = fc
  .array(fc.constantFrom("Succeeded", "Failed", "Cancelled"), { minLength: 2, maxLength: 3 })
  .filter((ends) => ends.includes("Failed"));

test("a Retry of failed items decides for each instance of a matrix, and names the instances in its result", () =>
  forAllWithFixture(fc.tuple(instanceEnds, fc.boolean()), 8, async ([ends, restartsNeed], fixture) => {
    const client = (await fixture.start()).plane.client.of(batches);
    const strategy = { matrix: { n: [...ends.keys()] }, "fail-fast": false };
    await fixture.run("ci", {
      build: job(["one"]),
      a: { "runs-on": "bash", needs: ["build"], strategy, batch: { completions: 3, run: "true" } },
    });
    await fixture.finish("ci", "build", "one");
    const batchNames = async () => {
      await fixture.plane.elapse(200);
      const { jobs } = await fixture.status("ci");
      return ends.map((_, n) => jobs?.[`a.${n}`]?.batchName ?? expect.unreachable());
    };

    const before = await batchNames();
    for (const [n, name] of before.entries()) {
      if (ends[n] === "Cancelled") await client.patch({ name, namespace }, { spec: { cancel: true } });

      for (const phase of ["Running", ...(ends[n] === "Succeeded" ? [] : ["Stopping"]), ends[n]])
        await client.patch({ name, namespace }, { status: { phase } }, { subresource: "status" });
    }

    await fixture.plane.settle();
    const retry = {
      failedItems: true,
      ...(restartsNeed && { nodeFieldSelector: "name=build", restartSuccessful: true }),
    };
    const { message = "" } = await fixture.requestAction("ci", "Retry", { retry });
    await fixture.plane.elapse(200);
    if (restartsNeed) await fixture.finish("ci", "build", "one");

    const items = ends.map((end) =>
      restartsNeed || end === "Cancelled" ? "all items" : end === "Failed" && "only the failed items",
    );
    expect((await batchNames()).map((name, n) => name !== before[n])).toEqual(
      items.map((item) => item === "all items"),
    );
    for (const selection of ["all items", "only the failed items"]) {
      const named =
        message
          .split("; ")
          .find((part) => part.startsWith(selection))
          ?.match(/a\.\d/g) ?? [];
      expect(named).toEqual(items.flatMap((item, n) => (item === selection ? [`a.${n}`] : [])));
    }
  }));
