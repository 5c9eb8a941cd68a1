import fc from "fast-check";
import { expect, test } from "vitest";
import { persistentWorkspaces } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { createInformers } from "#controllers/informers.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { invalid, jobContextOf, planWith } from "#test/model/situations/job-objects.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { Caches } from "#test/support/caches.ts";
import { apiErrors, failing, forAllWithFixture } from "#test/support/fixture-property.ts";
import { forAllAsync, oneOf } from "#test/support/for-all.ts";
import { createEffects } from "./effects.ts";

test.each(["cancelRun", "deleteRun", "setTtl"] as const)(
  "%s is retried after an error, unless the child was deleted or replaced",
  (type) =>
    forAllWithFixture(fc.uniqueArray(apiErrors, { minLength: 4 }), 2, async (errors, fixture) => {
      const { client, clock } = (await fixture.start()).plane;
      const run = await fixture.run("ci", { a: job(["one"]) });
      const runName = (await fixture.child("ci", "a", "one"))?.metadata.name ?? "";
      const { items } = await client.of(persistentWorkspaces).list({ namespace });
      const workspaces = new Map(items.map((object) => [object.metadata.name, { kind: "owned", object } as const]));
      const observed = { ...jobContextOf({ phase: "Waiting" }, { plan: planWith(job(["one"])) }), run, workspaces };
      for (const error of errors) {
        const transport = failing(client.transport, ({ method }) => method !== "GET" && error);
        const deps = { client: createClient(transport), clock, random: seededRandom(1), logger: silentLogger };
        const effects = createEffects(deps, createInformers(deps), {
          workspaceTtlSeconds: 1,
          waitingActions: () => [],
          freeze: () => expect.unreachable(),
          onRejected: () => expect.unreachable(),
          requeue: () => expect.unreachable(),
        });
        const [{ status }] = await Promise.allSettled([
          type === "setTtl"
            ? effects.follow(observed, { phase: "Failed" })
            : effects.perform({ type, job: "a", step: "one", runName }, observed),
        ]);
        expect(status, error.message).toBe([404, 409].includes(error.code) ? "fulfilled" : "rejected");
      }
    }),
);

const lateChildren = fc.record({
  type: oneOf("createRun", "createChild"),
  problem: oneOf("invalid expression", "missing Runtime"),
});

test("a child that can no longer be built is rejected, unless the workspace of its step reports the missing Runtime", () =>
  forAllAsync(lateChildren, 16, async ({ type, problem }) => {
    const env = problem === "invalid expression" ? { A: invalid } : {};
    const batch = { "runs-on": "bash", batch: { completions: 1, run: "true" } };
    const plan = planWith({ ...(type === "createRun" ? job(["one"]) : batch), env });
    const steps = [{ name: "one", phase: "Running", runName: "child" } as const];
    const status = { phase: "Running", ...(type === "createRun" ? { steps } : { batchName: "child" }) } as const;
    const observed = jobContextOf(status, { plan, observed: { runtimeOf: () => undefined } });
    const { deps, informers } = new Caches();
    const rejections: string[] = [];
    const effects = createEffects(deps, informers, {
      workspaceTtlSeconds: 1,
      waitingActions: () => [],
      freeze: () => expect.unreachable(),
      onRejected: (_, name, message) => rejections.push(`${name}: ${message}`),
      requeue: () => {},
    });

    await effects.perform({ type, job: "build", step: "one", runName: "child", name: "child" }, observed);
    const withoutRuntime = type === "createRun" ? [] : ["child: Runtime bash does not exist"];
    expect(rejections).toEqual(
      problem === "missing Runtime" ? withoutRuntime : [expect.stringMatching(/^child: .*JSON/)],
    );
  }));
