/** The verbs that differ for Workflows. */
import { kindRecords } from "#api/kind-records.ts";
import type { Workflow, WorkflowSpec } from "#api/kinds/workflow.ts";
import { printable } from "#sdk/text.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { jobOrder, plainJobs } from "#workflows/plain/jobs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { describeObject, firstLine, section, table } from "../output/describe.ts";
import { valueText } from "../output/input-value.ts";
import { distinguishingInputs } from "../output/schedule-inputs.ts";
import { workflowSourceText } from "../output/source-lines.ts";

export const describe = async (workflow: Workflow, { clock }: ClusterContext): Promise<string[]> => [
  ...describeObject(kindRecords.workflows, workflow, clock.now(), [
    ["Last run", workflow.status?.lastRun?.name],
    ["Source", workflowSourceText(workflow.spec.source)],
  ]),
  ...section("Schedule entries", scheduleLines(workflow)),
  ...section("Inputs", inputLines(workflow.spec)),
  ...section("Job definitions", jobLines(workflow.spec)),
];

function inputLines(spec: WorkflowSpec): string[] {
  const rows = Object.entries(plainTriggers(spec).inputs).map(([name, input]) => [
    name,
    input.options?.join("|") ?? input.type ?? "string",
    input.required ? "yes" : "no",
    input.default === undefined ? "" : valueText(input.default),
    firstLine(input.description),
  ]);
  return printableTable(["NAME", "TYPE", "REQUIRED", "DEFAULT", "DESCRIPTION"], rows);
}

function jobLines(spec: WorkflowSpec): string[] {
  const jobs = plainJobs(spec);
  // The jobs of an invalid Workflow may have no order.
  const ids = new Set([...(tryOrUndefined(() => jobOrder(spec.jobs)) ?? []), ...Object.keys(jobs)]);
  const rows = [...ids].map((id) => {
    const { needs = [], steps = [], uses, batch, "runs-on": runtime = "" } = jobs[id] ?? {};
    const names = steps.map(({ name, suspend }) => (suspend === undefined ? name : `${name} (gate)`));
    const work = uses === undefined ? batch && "Batch" : `Workflow ${uses}`;
    return [id, String(runtime), needs.join(", "), work ?? names.join(", ")];
  });
  return printableTable(["NAME", "RUNS ON", "NEEDS", "STEPS"], rows);
}

const printableTable = (headers: string[], rows: string[][]): string[] =>
  table(
    headers,
    rows.map((row) => row.map(printable)),
  );

/** Lists several entries by the index that `backfill --entry` takes. The Schedule field is enough for a single entry. */
function scheduleLines({ spec }: Workflow): string[] {
  const { schedule } = plainTriggers(spec);
  if (schedule.length < 2) return [];
  return schedule.map((entry, index) => printable(`${index}: ${entry.cron}${distinguishingInputs(entry, schedule)}`));
}
