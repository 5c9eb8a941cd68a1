import type { Workflow } from "#api/kinds/workflow.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { LastResult } from "../parts/last-result.tsx";
import { nameColumn, ObjectList } from "../parts/object-list.tsx";
import type { Column } from "../parts/table.tsx";
import { Ago, At } from "../parts/time.tsx";

const ownInputs = (spec: Workflow["spec"]): string[] =>
  Object.keys(plainTriggers(spec).inputs).filter((name) => !Object.hasOwn(spec.github?.overrides ?? {}, name));

const columns: readonly Column<Workflow>[] = [
  nameColumn("workflows"),
  { title: "Jobs", wide: true, cell: ({ spec }) => Object.keys(spec.jobs).length },
  { title: "Inputs", wide: true, cell: ({ spec }) => ownInputs(spec).join(", ") },
  { title: "Schedule", wide: true, cell: ({ status }) => status?.schedule },
  { title: "Next run", cell: ({ status }) => <At time={status?.nextScheduleTime} withDate /> },
  {
    title: "Last result",
    cell: ({ metadata, status }) => status && <LastResult metadata={metadata} status={status} />,
  },
  { title: "Last success", wide: true, cell: ({ status }) => <Ago time={status?.lastSuccessTime} /> },
  { title: "Created", wide: true, cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
];

export function Workflows({ namespace }: { readonly namespace?: string }) {
  return (
    <ObjectList<Workflow>
      resource="workflows"
      namespace={namespace}
      columns={columns}
      wordsOf={({ spec }) => [spec.name]}
      empty={
        <>
          No Workflows found. Store one with <code>krt workflow deploy -f FILE</code> or{" "}
          <code>kubectl apply -f FILE</code>.
        </>
      }
    />
  );
}
