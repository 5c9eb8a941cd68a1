import { expect, test } from "vitest";
import { chosenStep, displaySteps } from "./steps.ts";

const planned = {
  id: "build",
  needs: [],
  steps: [
    { name: "ask", chart: "step-gate" as const, answers: { why: {} } },
    { name: "make", chart: "step-action" as const },
  ],
};

test("a job that has not started shows its planned steps", () => {
  expect(displaySteps(undefined, planned).map(({ path, phase }) => `${path} ${phase}`)).toEqual([
    "ask Waiting",
    "make Waiting",
  ]);
});

test("an Action's steps appear below the step that uses it, and the failed step is selected", () => {
  const inner = [
    { name: "compile", phase: "Succeeded" as const, runName: "a" },
    { name: "link", phase: "Failed" as const, runName: "b" },
  ];
  const steps = displaySteps(
    {
      phase: "Failed",
      steps: [
        { name: "ask", phase: "Succeeded" },
        { name: "make", phase: "Failed", steps: inner },
      ],
    },
    planned,
  );
  expect(steps.map(({ path, chart }) => [path, chart])).toEqual([
    ["ask", "step-gate"],
    ["make", "step-action"],
    ["make/compile", "step"],
    ["make/link", "step"],
  ]);
  expect(steps[0]?.answers).toEqual({ why: {} });
  expect(chosenStep(steps, undefined)?.path).toBe("make/link");
  expect(chosenStep(steps, "make/compile")?.runName).toBe("a");
  expect(chosenStep(steps, "gone")?.path).toBe("make/link");
});

test("a waiting gate is selected even though it has no log", () => {
  const steps = displaySteps({ phase: "Suspended", steps: [{ name: "ask", phase: "Suspended" }] }, planned);
  expect(chosenStep(steps, undefined)?.path).toBe("ask");
});

test("a failed job opens at the step that failed it, and not at a tolerated step or Action", () => {
  const failed = (name: string) => ({ name, phase: "Failed" as const, runName: name });
  const action = { name: "audit", phase: "Failed" as const, continued: true, steps: [failed("scan")] };
  const steps = [{ ...failed("lint"), continued: true }, action, failed("test"), failed("report")];
  expect(chosenStep(displaySteps({ phase: "Failed", steps }, undefined), undefined)?.path).toBe("test");
});
