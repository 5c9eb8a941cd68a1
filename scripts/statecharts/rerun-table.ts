/** Fills in the manual's table of the rules for a Retry, a Skip and a reuse. */
import { markdownTable } from "#machines/lib/table.ts";
import { rerunRules } from "#machines/rerun/rules.ts";
import { withGeneratedTable } from "./generated-table.ts";

export function renderRerunTable(): Map<string, string> {
  const rows = rerunRules.map(({ name, verbs, description }) => [name, verbs.join(", "), description]);
  const table = markdownTable(["Rule", "Applies to", "A job gets a new result in this case"], rows);
  return withGeneratedTable("docs/reference/workflow-rules.md", table);
}
