import fc from "fast-check";
import { expect, test } from "vitest";
import { applyChanges, changesBetween } from "./job-changes.ts";

const fields = { phase: fc.constantFrom("Waiting", "Failed"), message: fc.constantFrom("a", "b") };
const member = <T>(step: fc.Arbitrary<T>) =>
  fc.record(
    { ...fields, name: fc.constant("s"), steps: fc.array(step, { maxLength: 3 }) },
    { requiredKeys: ["name", "phase"] },
  );
const jobs = fc.dictionary(
  fc.constantFrom("a", "a.0", "constructor", "__proto__"),
  member(member(fc.record({ ...fields, name: fc.constant("inner") }))),
);

test("the changes between two versions rebuild the second, wherever a page ends", () => {
  fc.assert(
    fc.property(jobs, jobs, jobs, fc.nat(20), (before, after, later, cut) => {
      const original = JSON.stringify(before);
      const changes = JSON.parse(JSON.stringify(changesBetween(before, after)));
      const partial = applyChanges(before, changes.slice(0, cut));
      const rebuilt = applyChanges(partial, changes.slice(cut));
      expect(new Map(Object.entries(rebuilt))).toEqual(new Map(Object.entries(after)));
      expect(changesBetween(rebuilt, after)).toEqual([]);
      // A merge can start at a page that ends in the middle of a job.
      expect(changesBetween(applyChanges(partial, changesBetween(partial, later)), later)).toEqual([]);
      expect(JSON.stringify(before)).toBe(original);
    }),
  );
});
