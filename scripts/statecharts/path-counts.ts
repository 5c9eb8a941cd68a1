/** Fills in the table of tested paths on the design page, with the search that the model tests use. */
import { describe } from "#machines/lib/describe.ts";
import { markdownTable } from "#machines/lib/table.ts";
import { everyPath, sampleInputs } from "#test/model/every-path.ts";
import { modelled } from "#test/model/models.ts";
import { withGeneratedTable } from "./generated-table.ts";

const titles: Readonly<Record<string, string>> = {
  run: "Run",
  "persistent-workspace": "PersistentWorkspace",
  job: "Job",
  "workflow-action": "WorkflowAction",
};

export function renderPathCounts(): Map<string, string> {
  const rows = modelled
    .filter(({ name }) => name in titles)
    .map(({ name, machine, walk, initial }) => {
      const { states, transitions } = describe(machine);
      const paths = everyPath(machine, walk, [initial(), ...(walk.starts ?? [])], sampleInputs(walk));
      const counts = [states.length, transitions.length, paths.size].map((count) => count.toLocaleString("en"));
      return [`[${titles[name]}](../statecharts/${name}.md)`, ...counts];
    });

  const table = markdownTable(["Statechart", "Phases", "Transitions", "Tested paths"], rows);
  return withGeneratedTable("docs/concepts/design.md", table);
}
