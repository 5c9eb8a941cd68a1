import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { workflowRunPhases } from "#api/workflow-phases.ts";
import { listPath, objectPath, runPath } from "../model/paths.ts";
import { ObjectList } from "../parts/object-list.tsx";
import { Phase } from "../parts/phase.tsx";
import type { Column } from "../parts/table.tsx";
import { Ago, Duration } from "../parts/time.tsx";

const columns: readonly Column<WorkflowRun>[] = [
  { title: "Phase", cell: ({ status }) => <Phase phase={status?.phase ?? "Pending"} /> },
  {
    title: "Name",
    main: true,
    cell: ({ metadata: { namespace = "", name } }) => <a href={runPath(namespace, name)}>{name}</a>,
  },
  { title: "Waiting for", wide: true, cell: (run) => <Gates run={run} /> },
  {
    title: "Workflow",
    wide: true,
    cell: ({ metadata, spec: { workflowRef } }) =>
      workflowRef === undefined ? (
        <span class="dim">inline jobs</span>
      ) : (
        <a href={objectPath("workflows", metadata.namespace, workflowRef.name)}>{workflowRef.name}</a>
      ),
  },
  { title: "Jobs", wide: true, cell: ({ status }) => status?.progress },
  { title: "Duration", cell: ({ status }) => <Duration of={status} /> },
  { title: "Started", cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
];

/** Lists the waiting gates, each with a link to answer it. They are the only part of a run's jobs that lists contain. */
function Gates({ run: { metadata, status } }: { readonly run: WorkflowRun }) {
  const gates = Object.entries(status?.jobs ?? {}).flatMap(([job, { steps = [] }]) =>
    steps.map((step) => ({ job, step })),
  );
  return (
    <>
      {gates.slice(0, 1).map(({ job, step }) => (
        <a key={job} class="waits" href={runPath(metadata.namespace ?? "", metadata.name, job, step.name)}>
          {step.message ?? `${job}/${step.name}`}
        </a>
      ))}
      {gates.length > 1 && <small> and {gates.length - 1} more</small>}
    </>
  );
}

export function WorkflowRuns({ namespace }: { readonly namespace?: string }) {
  return (
    <ObjectList<WorkflowRun>
      resource="workflowruns"
      namespace={namespace}
      columns={columns}
      phases={workflowRunPhases}
      phaseOf={({ status }) => status?.phase ?? "Pending"}
      wordsOf={({ metadata: { annotations: all }, spec, status }) => [
        ...Object.values(status?.jobs ?? {}).flatMap(({ steps = [] }) => steps.map(({ message }) => message)),
        spec.workflowRef?.name,
        all?.[annotations.creator],
        all?.[annotations.actor],
      ]}
      empty={
        <>
          No workflow runs found. Start a <a href={listPath(namespace, "workflows")}>Workflow</a>, or run{" "}
          <code>krt workflow run -f FILE</code>.
        </>
      }
    />
  );
}
