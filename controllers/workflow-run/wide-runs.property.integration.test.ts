import fc from "fast-check";
import { expect, test } from "vitest";
import { job } from "#test/support/action-fixture.ts";
import { forAllWithFixture } from "#test/support/fixture-property.ts";
import { oneOf } from "#test/support/for-all.ts";
import { debounceMs } from "./pace.ts";

const sizes = fc.record({ running: oneOf(7, 8), finished: oneOf(0, 1), hasNextStep: fc.boolean() });

test("a run with 8 running jobs collects their results for a moment, but starts a job's next step at once", () =>
  forAllWithFixture(sizes, 8, async ({ running, finished, hasNextStep }, fixture) => {
    const { plane } = await fixture.start();
    const others = Array.from({ length: running + finished - 1 }, (_, n) => [`other-${n}`, job(["one"])]);
    await fixture.run("ci", { own: job(hasNextStep ? ["one", "two"] : ["one"]), ...Object.fromEntries(others) });
    await plane.elapse(2000);
    if (finished > 0) await fixture.finish("ci", "other-0", "one");
    await plane.elapse(2000);
    const firstStep = async () => (await fixture.status("ci")).jobs?.own?.steps?.[0]?.phase;

    await fixture.finish("ci", "own", "one");
    expect(await firstStep()).toBe(running < 8 || hasNextStep ? "Succeeded" : "Running");
    await plane.elapse(debounceMs);
    expect(await firstStep()).toBe("Succeeded");
  }));
