import fc from "fast-check";
import { expect, test } from "vitest";
import { forAll, oneOf } from "#test/support/for-all.ts";
import { deprecatedUse } from "./deprecated-fields.ts";

const statuses = fc.record(
  {
    phase: oneOf("Pending", "Running", "Suspended"),
    observedSpecSuspend: fc.boolean(),
    observedSpecShutdown: oneOf("Stop", "Terminate"),
  },
  { requiredKeys: ["phase"] },
);

test("every new spec.shutdown is deprecated, and spec.suspend is deprecated only after the start", () =>
  forAll(fc.tuple(fc.option(statuses, { nil: undefined }), statuses), 200, ([old, next]) => {
    const used = deprecatedUse(old, next);
    const hasStarted = ["Running", "Suspended"].includes(old?.phase ?? "");

    expect(used.includes("suspend")).toBe(hasStarted && old?.observedSpecSuspend !== next.observedSpecSuspend);
    expect(used.includes("shutdown")).toBe(![undefined, old?.observedSpecShutdown].includes(next.observedSpecShutdown));
  }));
