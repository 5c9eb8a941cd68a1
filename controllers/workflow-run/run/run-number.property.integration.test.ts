import fc from "fast-check";
import { expect, test } from "vitest";
import { workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { named } from "#test/support/caches.ts";
import { apiErrors, failing, forAllWithFixture } from "#test/support/fixture-property.ts";
import { oneOf } from "#test/support/for-all.ts";
import { assignRunNumber } from "./run-number.ts";

const spec = { jobs: { a: job(["one"]) } };
const runOf = (n: number) => ({ metadata: named(`run-${n}`), spec: {} });

test("concurrent runs get consecutive numbers, and each of the last 16 runs keeps its number", () =>
  forAllWithFixture(fc.array(oneOf(1, 3, 9), { minLength: 3, maxLength: 4 }), 4, async (bursts, { plane }) => {
    const workflow = await plane.create(workflows, { metadata: { name: "ci", namespace }, spec });
    const numberOf = (n: number) => assignRunNumber(plane.client, workflow, runOf(n));
    const numbers: number[] = [];
    for (const length of bursts)
      numbers.push(...(await Promise.all(Array.from({ length }, (_, n) => numberOf(numbers.length + n)))));

    expect(numbers.toSorted((a, b) => a - b)).toEqual(numbers.map((_, index) => index + 1));
    const recent = [...numbers.entries()].filter(([, number]) => number > numbers.length - 16);
    for (const [n, number] of recent) expect(await numberOf(n)).toBe(number);
  }));

test("only a conflict is retried, and at most 15 times", () =>
  forAllWithFixture(fc.tuple(apiErrors, oneOf(15, 16)), 25, async ([error, failures], { plane }) => {
    const workflow = await plane.create(workflows, { metadata: { name: "ci", namespace }, spec });
    let writes = 0;
    const client = createClient(
      failing(plane.client.transport, ({ method }) => method === "PUT" && ++writes <= failures && error),
    );

    const result = await assignRunNumber(client, workflow, runOf(0)).catch((cause: unknown) => cause);
    expect(result).toBe(error.code === 409 && failures === 15 ? 1 : error);
  }));
