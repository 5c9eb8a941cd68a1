import { expect, test } from "vitest";
import type { Condition } from "../meta.ts";
import { withKstatus } from "./kstatus.ts";

test.each([
  ["Run", { Pending: "Reconciling=True", Paused: "", Running: "Reconciling=True", Timeout: "Stalled=True" }],
  ["WorkflowRun", { Pending: "Reconciling=True", Failed: "Stalled=True", Running: "Reconciling=True", Succeeded: "" }],
  ["Function", { Failed: "Stalled=True", Progressing: "Reconciling=True", Deployed: "" }],
] as const)("the conditions of a %s follow its phases, and do not change in between", (kind, path) => {
  let status: { phase: string; conditions?: Condition[] } = { phase: "Pending" };
  for (const [phase, expected] of Object.entries(path)) {
    status = withKstatus(kind, { ...status, phase }, 0);
    expect((status.conditions ?? []).map((one) => `${one.type}=${one.status}`).join()).toBe(expected);
    expect(withKstatus(kind, status, 1000)).toEqual(status);
  }
});
