import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../integration/support/krt.ts";
import { parsePage } from "../../task-page.ts";
import type { BlockTest } from "../blocks.ts";

const page = "docs/concepts/design.md";
const examples = parsePage(readFileSync(join(root, page), "utf8")).filter((step) => step.kind === "commands");

/** Each example continues the earlier ones, so each test repeats them with a separate WorkflowRun. */
export const design: readonly BlockTest[] = ["kind: WorkflowRun", "kind: WorkflowAction", "--raw"].map(
  (contains, index) => {
    const steps = examples.slice(0, index + 1);
    const rename = (parts: readonly string[]) => parts.join("").replaceAll("release", `design-${index}`);
    return {
      page,
      contains,
      script: () => rename(steps.map(({ script }) => script)),
      output: rename(steps.map(({ expectedOutput }) => expectedOutput)),
    };
  },
);
