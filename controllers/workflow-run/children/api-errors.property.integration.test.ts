import fc from "fast-check";
import { expect, test } from "vitest";
import { persistentWorkspaces } from "#api/resources.ts";
import { createInformers } from "#controllers/informers.ts";
import { createClient } from "#kube/client.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { jobContextOf, planWith } from "#test/model/situations/job-objects.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { apiErrors, failing, forAllWithFixture } from "#test/support/fixture-property.ts";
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
