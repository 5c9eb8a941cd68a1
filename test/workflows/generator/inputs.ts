import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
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
export function generateInputs(random: RandomStream): Record<string, string | number | boolean> {
  const values = {
    text: random.pick(["red", "green", "blue"]),
    flag: random.pick([true, "True", false, false, false, "FALSE"]),
    count: random.int(1, 3),
    target: random.pick(["test", "live", "live"]),
    list: random.pick(["[]", "[2]", "[2,1]", "[3,1]", "[1,2,3]"]),
  };
  return Object.fromEntries(random.some(Object.entries(values), 0.35));
}
