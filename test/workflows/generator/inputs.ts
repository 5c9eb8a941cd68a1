import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { Dice } from "#test/simulation/dice.ts";
import type { Scope } from "./scope.ts";

/** Every generated Workflow and Action declares these inputs. */
export const declaredInputs: NonNullable<WorkflowSpec["inputs"]> = {
  text: { required: true },
  flag: { type: "boolean", default: true },
  count: { type: "number" },
  target: { type: "choice", options: ["test", "live"] },
  list: { default: "[1,2]" },
};

export const inputScope: Scope = {
  values: ["inputs.text", "inputs.count", "inputs.target"],
  tests: ["inputs.flag", "inputs.target == 'test'"],
};

/** Generates values for some of the declared inputs. */
export function generateInputs(dice: Dice): Record<string, string | number | boolean> {
  const values = {
    text: dice.pick(["red", "green", "blue"]),
    flag: dice.chance(0.3),
    count: dice.int(1, 3),
    target: dice.pick(["test", "live", "live"]),
    list: dice.pick(["[]", "[2]", "[2,1]", "[3,1]", "[1,2,3]"]),
  };
  return Object.fromEntries(dice.some(Object.entries(values), 0.35));
}
