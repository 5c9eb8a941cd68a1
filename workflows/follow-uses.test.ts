import { expect, test } from "vitest";
import { following } from "./follow-uses.ts";

test("a Workflow that is reachable by many paths is examined only once", () => {
  const levels = 12;
  let looks = 0;
  function workflow(name: string) {
    looks++;
    const next = Number(name.slice(1)) + 1;
    return { jobs: next > levels ? {} : { a: { uses: `a${next}` }, b: { uses: `b${next}` } } };
  }
  const uses = following({ path: "spec", templates: { workflow, action: () => undefined } }, () =>
    expect.unreachable(),
  );
  expect(uses.workflow("a0")).toMatchObject({ kind: "wrong", message: expect.stringContaining("levels deep") });
  expect(looks).toBeLessThan(3 * levels);
});
