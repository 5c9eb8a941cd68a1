import { useLocation } from "preact-iso";
import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { runPhases } from "#api/runs/phases.ts";
import { objectPath, runPath } from "../model/paths.ts";
import { LinkedFilter, ObjectList } from "../parts/object-list.tsx";
import { Phase } from "../parts/phase.tsx";
import type { Column } from "../parts/table.tsx";
import { Ago, Duration } from "../parts/time.tsx";
import { nameAndWaitColumn } from "../parts/wait-line.tsx";

export const runColumns: readonly Column<Run>[] = [
  { title: "Phase", cell: ({ status }) => <Phase phase={status?.phase ?? "Pending"} /> },
  nameAndWaitColumn("runs", "Pending"),
  {
    title: "Runtime",
    wide: true,
    cell: ({ metadata, spec }) => <a href={objectPath("runtimes", metadata.namespace, spec.runtime)}>{spec.runtime}</a>,
  },
  {
    title: "Workflow run",
    wide: true,
    cell: ({ metadata: { namespace = "", labels: runLabels } }) => {
      const owner = runLabels?.[labels.workflowRun];
      return owner === undefined ? null : <a href={runPath(namespace, owner, runLabels?.[labels.job])}>{owner}</a>;
    },
  },
  { title: "Duration", wide: true, cell: ({ status }) => <Duration of={status} /> },
  { title: "Created", cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
];

export function Runs({ namespace }: { readonly namespace?: string }) {
  const { workflowRun } = useLocation().query;
  return (
    <ObjectList<Run>
      resource="runs"
      namespace={namespace}
      columns={runColumns}
      phases={runPhases}
      phaseOf={({ status }) => status?.phase ?? "Pending"}
      wordsOf={({ metadata, spec, status }) => [
        spec.runtime,
        status?.assignedPod,
        status?.reason,
        metadata.labels?.[labels.workflowRun],
      ]}
      hasDates
      matches={({ metadata }) => !workflowRun || metadata.labels?.[labels.workflowRun] === workflowRun}
      empty={
        <>
          No Runs found. Create one with <code>krt run -- echo hello</code>.
        </>
      }
    >
      <LinkedFilter parameter="workflowRun" label="Workflow run" />
    </ObjectList>
  );
}
