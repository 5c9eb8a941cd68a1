import { expect, test } from "vitest";
import { runPhases } from "#api/runs/phases.ts";
import { selectionsOf } from "./filters.ts";
import { kinds } from "./kinds.ts";
import type { FilterFlags } from "./types.ts";

const others = (...kept: string[]) =>
  runPhases
    .filter((phase) => !kept.includes(phase))
    .map((phase) => `status.phase!=${phase}`)
    .join(",");

const cases: Record<string, [filters: FilterFlags, want: string | undefined]> = {
  nothing: [{}, undefined],
  "a Runtime": [{ runtime: "bash" }, "spec.runtime=bash"],
  "a phase": [{ phase: "Failed" }, "status.phase=Failed"],
  "a phase in a different case": [{ phase: "failed" }, "status.phase=Failed"],
  "several phases exclude all other phases": [{ phase: "Failed, timeout" }, others("Failed", "Timeout")],
  both: [{ phase: "Running", runtime: "bash" }, "spec.runtime=bash,status.phase=Running"],
};

test.each(Object.entries(cases))("%s", async (_, [filters, want]) => {
  expect(await selectionsOf(kinds.runs, filters)).toMatchObject([{ fieldSelector: want, tests: [] }]);
});

test("an unknown phase is rejected", async () => {
  await expect(selectionsOf(kinds.batches, { phase: "Faild" })).rejects.toMatchObject({
    advice: "Did you mean Failed?",
  });
  await expect(selectionsOf(kinds.runs, { phase: "" })).rejects.toThrow("unknown phase");
});

test("a filter that the kind does not have is rejected", async () => {
  await expect(selectionsOf(kinds.runtimes, { phase: "Failed" })).rejects.toThrow("--phase does not apply to Runtimes");
});
